# Runs "script" as root, if this account can be that without a question; else as it is, and the script says who that is.
if [ "$(id -u)" != 0 ] && sudo -n true 2>/dev/null </dev/null; then
  exec sudo -n -H env SSH_CONNECTION="${SSH_CONNECTION-}" sh -c "$script"
fi
# sudo needs a password. An empty reply declines.
if [ "$(id -u)" != 0 ] && command -v sudo >/dev/null; then
  while echo 'mosey-sudo 1' && IFS= read -r password && [ -n "$password" ]; do
    if printf '%s\n' "$password" | sudo -S -k -p '' true 2>/dev/null; then
      exec 3<&0
      { printf '%s\n' "$password"; cat <&3 2>/dev/null & } | sudo -S -k -p '' -H env SSH_CONNECTION="${SSH_CONNECTION-}" sh -c "$script"
      exit
    fi
  done
fi
eval "$script"
