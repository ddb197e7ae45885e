apiVersion: v2
name: skein
description: A distributed SQL store for Arrow Flight SQL and PostgreSQL clients
type: application
version: 0.7.0
appVersion: 0.7.0
# The gateways' preStop hook uses the action "sleep".
kubeVersion: ">=1.30.0-0"
keywords: [database, sql, arrow, postgresql]
