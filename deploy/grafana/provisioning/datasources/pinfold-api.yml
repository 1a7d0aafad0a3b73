# For spend.json.  Install the plugin yesoreyeram-infinity-datasource, copy this file to
# /etc/grafana/provisioning/datasources/, and set PINFOLD_URL and PINFOLD_BILLING_KEY in Grafana's environment.
apiVersion: 1
datasources:
  - name: Pinfold API
    uid: pinfold-api
    type: yesoreyeram-infinity-datasource
    url: $PINFOLD_URL
    jsonData:
      auth_method: bearerToken
      allowedHosts: [$PINFOLD_URL]
    secureJsonData:
      bearerToken: $PINFOLD_BILLING_KEY
