# The worker's configuration in a container; docs/keys-worker.md explains every key.
listen: 0.0.0.0:8320
queue: amqp://windlass@rabbitmq/windlass
broker: { password_file: $CREDENTIALS_DIRECTORY/broker-password }
hook: { secret_files: [$CREDENTIALS_DIRECTORY/hook-secret] }
ssh: { identity_file: $CREDENTIALS_DIRECTORY/ssh-key }
certificates: /etc/windlass/certificates
secrets: /etc/windlass/secrets
clusters:
  - name: example
    repository:
      url: https://git.example.org/ops/cluster.git
