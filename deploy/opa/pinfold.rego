# An example policy for auth.opa.url = http://127.0.0.1:8181/v1/data/pinfold/decision.
# Pinfold asks only about requests that its roles and policies already allow.
package pinfold

default decision := {"allow": false, "reason": "pins with more than two replicas need the tag approved"}

# Requests that are not about one pin, and the first check of those that are.
decision := {"allow": true} if not input.pin

decision := {"allow": true} if input.action == "pins:delete"

decision := {"allow": true} if input.pin.replicas <= 2

decision := {"allow": true} if "approved" in input.pin.tags
