# List this file under scrape_config_files in prometheus.yml. Relative paths start at this directory.
scrape_configs:
  - job_name: gosentinel-shop
    scheme: https
    tls_config: {ca_file: ca.crt}
    basic_auth: {username: viewer, password_file: viewer.pass}
    static_configs:
      - targets:
          - "192.0.2.1:16381"
          - "192.0.2.2:16381"
          - "192.0.2.3:16381"
