# The Makefile includes these targets; docs/development/releasing.md says when to run them.

packages: ## build .deb and .rpm packages and plain archives for amd64 and arm64 in bin/packages
	packaging/build bin/packages amd64 arm64

notices: ## regenerate THIRD_PARTY_NOTICES after a change of the program's dependencies
	mkdir -p bin && packaging/notices >bin/notices && mv bin/notices THIRD_PARTY_NOTICES

packages-equal: ## check that two independent builds of the last commit give identical packages
	@set -e; dir=$$(mktemp -d); trap 'chmod -R u+w $$dir; rm -rf $$dir' EXIT; \
	git clone -q . $$dir/one; \
	(umask 077; git clone -q . $$dir/another/place); \
	$$dir/one/packaging/build $$dir/first amd64 arm64; \
	GOCACHE=$$dir/cache TZ=Asia/Tokyo $$dir/another/place/packaging/build $$dir/second amd64 arm64; \
	diff -r $$dir/first $$dir/second; \
	cat $$dir/first/SHA256SUMS

release: ## check that TAG=v1.2.3 is this tree's version, then build the packages and a source tarball
	@version=$$(packaging/version); [ 'v'"$$version" = '$(TAG)' ] || \
		{ echo "cannot release TAG=$(TAG): this tree is version $$version; see docs/development/releasing.md" >&2; exit 1; }
	rm -rf bin/packages
	@$(MAKE) --no-print-directory packages
	git archive --prefix=gosentinel-$(TAG:v%=%)/ -o bin/packages/gosentinel-$(TAG:v%=%).tar.gz HEAD
	cd bin/packages && sha256sum gosentinel-$(TAG:v%=%).tar.gz >>SHA256SUMS
