# The steps of `quorate deploy upgrade` and `quorate deploy renew` on one host. The commands send this script through
# ssh, and run it as root. It is a shell script because it must work with any installed version, even a broken one.
#   STEP TIMEOUT_SECONDS [ARGUMENT...]
set -eu
umask 022
cd /
PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
step=$1 seconds=$2
shift 2
saved=/var/lib/quorate-deploy
drop_in=/etc/systemd/system/quorate-controller.service.d/10-program.conf
main=dist/packed/quorate.js

# Exit code 3 tells the command that the services and their files are unchanged.
refuse() {
  printf '%s\n' "$1" >&2
  exit 3
}

locate() {
  [ -f $drop_in ] && [ -f /etc/quorate/installed.json ] || refuse 'no bundle is installed on this host'
  eval "set -- $(sed -n 's/^ExecStart=\(.\)/\1/p' $drop_in)"
  node=$1 package=${2%/$main}
  PATH=$(dirname "$node"):$PATH
  # Other versions are kept next to the package, so that switching takes only renames.
  previous=$(dirname "$package")/.quorate-previous
  staging=$(dirname "$package")/.quorate-staged
}

# A step continues if its ssh session is lost, so the next one waits for it.
await_other_steps() {
  exec 8>/run/quorate-deploy-step.lock
  flock -w "$seconds" 8 || refuse 'a step of an earlier command is still running'
}

# Prints facts about the host, and then locks it for as long as bytes keep arriving on standard input.
hold() {
  exec 9>>/run/quorate-deploy.lock
  flock -w 2 9 || refuse "another upgrade or renewal is running, started by $(cat /run/quorate-deploy.lock)"
  printf '%s\n' "$1" >/run/quorate-deploy.lock
  (await_other_steps)
  "$node" -e '
    const fs = require("node:fs");
    const [folder, saved, npm, nats] = process.argv.slice(1);
    const read = (file) => (fs.existsSync(file) ? fs.readFileSync(file, "utf8") : null);
    console.log("\nquorate-host", JSON.stringify({
      installed: JSON.parse(read("/etc/quorate/installed.json")),
      authority: read("/etc/quorate/ca.pem"),
      folder,
      version: JSON.parse(read(folder + "/package.json"))?.version ?? null,
      hasNpm: npm !== "",
      isNatsActive: nats === "active",
      isUnfinished: fs.existsSync(saved + "/go-back"),
    }));' "$package" $saved "$(command -v npm)" "$(systemctl is-active quorate-nats)"
  while [ -n "$(timeout 60 head -c 1)" ]; do :; done
}

# Installs the package from standard input next to the one in use, and prints its versions. $1 is its SHA-256.
stage() {
  await_other_steps
  rm -rf "$staging"
  mkdir -p "$staging/$1"
  trap 'rm -rf "$staging"' EXIT
  cd "$staging/$1"
  timeout "$seconds" cat >quorate.tgz
  echo "$1  quorate.tgz" | sha256sum -c --status || refuse 'the package did not arrive completely'
  timeout -k 5 "$seconds" npm install --global --prefix "$PWD" --ignore-scripts --no-audit --no-fund \
    --no-update-notifier --loglevel error ./quorate.tgz >&2
  cd lib/node_modules/quorate
  # npm reports no error if it could not install an optional dependency.
  "$node" -e 'new (require("better-sqlite3"))(":memory:")' 2>/dev/null || refuse 'better-sqlite3 is missing or does not load'
  versions=$(timeout "$seconds" "$node" $main version --json)
  printf '\nquorate-host %s\n' "$(printf %s "$versions" | tr -d '\n')"
  trap - EXIT
}

# Saves the files that an installation replaces, with a script that restores them. Keys and data never go back.
save() {
  rm -rf $saved "$previous"
  mkdir -m 700 $saved
  tar -cf $saved/files.tar --exclude=local.conf etc/quorate/quorate.yaml etc/quorate/ca.pem etc/quorate/installed.json \
    etc/quorate/nats etc/systemd/system/quorate-controller.service etc/systemd/system/quorate-nats.service
  cat >$saved/go-back <<END
set -e
exec 8>/run/quorate-deploy-step.lock
flock 8
if [ -d '$previous' ]; then rm -rf '$package'; mv '$previous' '$package'; fi
tar -xpf $saved/files.tar -C /
systemctl daemon-reload
systemctl reset-failed quorate-nats quorate-controller
systemctl restart quorate-nats quorate-controller
rm -rf $saved '$staging'
echo 'The earlier files are restored, and the services were restarted. Check the cluster with: quorate status'
END
  : >"$saved/incarnation-$1"
}

# Uses only options that every release has. The command has already verified that this is the host of the bundle.
install_with() {
  program=$1/$main
  shift
  printf '%s\n' "$bundle" | timeout -k 5 "$seconds" "$node" "$program" deploy install - --behind-nat --quiet \
    --timeout "${seconds}s" "$@" 2>&1
}

# Installs the bundle from standard input, and restarts the controller. $1 is the incarnation of the controller if it is
# healthy, and $2 is the SHA-256 of the staged package to switch to. Both may be empty.
switch() {
  bundle=$(timeout "$seconds" cat)
  await_other_steps
  next=$package
  [ -z "$2" ] || next=$staging/$2/lib/node_modules/quorate
  # Keep the nats-server that the host uses, which may not be on the PATH.
  NATS_SERVER=$(systemctl show quorate-nats --property ExecStart --value | sed -n 's/^{ path=\([^;]*\) ;.*/\1/p')
  if [ -x "$NATS_SERVER" ]; then export NATS_SERVER; fi
  output=$(install_with "$next" --dry-run) || refuse "$output"
  # A second attempt must not replace the last state that worked.
  if [ ! -f $saved/go-back ] || { [ -n "$1" ] && [ ! -f "$saved/incarnation-$1" ]; }; then save "$1"; fi
  if [ -n "$2" ]; then
    if [ -d "$previous" ]; then rm -rf "$package"; else mv "$package" "$previous"; fi
    mv "$next" "$package"
  fi
  # An installation restarts a service whose files are newer than its process.
  touch $drop_in
  output=$(install_with "$package") || {
    printf '%s\n' "$output" >&2
    exit 1
  }
}

finish() {
  await_other_steps
  rm -rf $saved "$previous" "$staging"
}

locate
"$step" "$@"
