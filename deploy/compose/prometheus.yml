# The Prometheus configuration of full-stack.yaml.
global:
  scrape_interval: 15s

rule_files:
  - /etc/prometheus/rules.yml
  - /etc/prometheus/alerts.yml

scrape_configs:
  - job_name: pinfold
    authorization:
      credentials_file: /run/pinfold/key
    static_configs:
      - targets: ['server:9480']
