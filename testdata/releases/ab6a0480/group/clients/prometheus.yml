# List this file under scrape_config_files in prometheus.yml. Relative paths start at this directory.
scrape_configs:
  - job_name: gosentinel-main
    scheme: https
    tls_config: {ca_file: ca.crt}
    basic_auth: {username: viewer, password_file: viewer.pass}
    static_configs:
      - targets:
          - "192.0.2.1:16381"
          - "b.test:16381"
          - "[2001:db8::3]:16381"
