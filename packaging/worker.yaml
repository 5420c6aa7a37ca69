# The configuration of `windlass worker`. `windlass help keys-worker` has every key, and
# `windlass help worker.md` the steps from here to `systemctl enable --now windlass`.
listen: 127.0.0.1:8320
# The unit passes /etc/windlass/ssh-key. Each further credential needs a line in a drop-in:
#   LoadCredential=hook-secret:/etc/windlass/hook.secret
ssh: { identity_file: $CREDENTIALS_DIRECTORY/ssh-key }
#hook: { secret_files: [$CREDENTIALS_DIRECTORY/hook-secret] }
secrets: /etc/windlass/secrets
certificates: /etc/windlass/certificates
clusters:
  - name: example
    repository:
      url: https://git.example.org/ops/cluster.git
      #token_file: $CREDENTIALS_DIRECTORY/git-token
