# Example Prometheus configuration. Paths are relative to this file.
# Create the key with: pinfold key create --name prometheus --scope metrics > pinfold.key
global:
  scrape_interval: 15s

rule_files:
  - rules.yml
  - alerts.yml

scrape_configs:
  # List every server by its own address, never the load balancer.
  - job_name: pinfold
    authorization:
      credentials_file: pinfold.key
    static_configs:
      - targets: ['127.0.0.1:9480']

  # Workers with worker.metrics_listen. They need no key. The labels put them into the servers'
  # deployment and tell the alerts that they are no servers.
  - job_name: pinfold-workers
    static_configs:
      - targets: []  # such as ['worker1.example.org:9481']
        labels: {job: pinfold, role: worker}
