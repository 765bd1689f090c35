# The steps of `quorate deploy upgrade`, `renew`, `finalize` and `rollback` on one host. They send this script through
# ssh, and run it as root. It is a shell script because it must work with any installed version, even a broken one.
#   STEP TIMEOUT_SECONDS [ARGUMENT...]
set -eu
umask 022
cd /
PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
step=$1 seconds=$2
shift 2
deadline=$(($(date +%s) + seconds))
saved=/var/lib/quorate-deploy
pending=/etc/quorate/upgrade-pending
settings=/etc/quorate/quorate.yaml
units='etc/systemd/system/quorate-controller.service etc/systemd/system/quorate-nats.service'
drop_in=/etc/systemd/system/quorate-controller.service.d/10-program.conf
main=dist/packed/quorate.js

# Exit code 3 tells the command that the services and their files are unchanged.
refuse() {
  printf '%s\n' "$1" >&2
  exit 3
}

# The seconds that this step has left. The command waits 30 s longer, so that it receives the cause of a failure.
left() {
  set -- $((deadline - $(date +%s)))
  echo $(($1 > 1 ? $1 : 1))
}

locate() {
  [ -f $drop_in ] && [ -f /etc/quorate/installed.json ] || refuse 'no bundle is installed on this host'
  eval "set -- $(sed -n 's/^ExecStart=\(.\)/\1/p' $drop_in)"
  node=$1 package=${2%/$main}
  PATH=$(dirname "$node"):$PATH
  # Other versions are kept next to the package, so that switching takes only renames.
  previous=$(dirname "$package")/.quorate-previous
  staging=$(dirname "$package")/.quorate-staged
  # Keep the nats-server that the host uses, which may not be on the PATH.
  NATS_SERVER=$(systemctl show quorate-nats --property ExecStart --value | sed -n 's/^{ path=\([^;]*\) ;.*/\1/p')
  if [ -x "$NATS_SERVER" ]; then export NATS_SERVER; else unset NATS_SERVER; fi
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
    const [folder, saved, npm, nats, pending] = process.argv.slice(1);
    const read = (file) => (fs.existsSync(file) ? fs.readFileSync(file, "utf8") : null);
    console.log("\nquorate-host", JSON.stringify({
      installed: JSON.parse(read("/etc/quorate/installed.json")),
      authority: read("/etc/quorate/ca.pem"),
      folder,
      version: JSON.parse(read(folder + "/package.json"))?.version ?? null,
      hasNpm: npm !== "",
      isNatsActive: nats === "active",
      isUnfinished: fs.existsSync(saved + "/go-back"),
      isPending: fs.existsSync(pending),
    }));' "$package" $saved "$(command -v npm)" "$(systemctl is-active quorate-nats)" $pending
  while [ -n "$(timeout 60 head -c 1)" ]; do :; done
}

# Starts a controller of the package in the current folder, with an empty directory and a NATS server of its own.
try_controller() {
  trial=$(mktemp -d) program=$PWD/$main processes=
  trap 'kill $processes 2>/dev/null || :; wait; rm -rf "$trial"' EXIT
  cd "$trial"
  password=$(cat /proc/sys/kernel/random/uuid)
  echo "authorization { user: trial, password: \"$password\" }" >nats.conf
  timeout -k 5 "$(left)" "${NATS_SERVER:-nats-server}" -c nats.conf -a 127.0.0.1 -p -1 >nats.log 2>&1 &
  processes=$!
  await_line 'Server is ready' nats.log nats-server
  echo 'cluster: trial' >quorate.yaml
  address=$(sed -n 's/.*client connections on //p' nats.log)
  unset $(env | sed -n 's/^\(QUORATE_[A-Z_]*\|NATS_[A-Z_]*\)=.*/\1/p')
  NATS_URL=nats://trial:$password@$address timeout -k 5 "$(left)" "$node" "$program" node --config quorate.yaml \
    --id trial --data-dir data --http 127.0.0.1:0 >node.log 2>&1 &
  processes="$! $processes"
  await_line 'blank: waiting' node.log 'the controller of the package'
}

# Waits until the last background process has written $1 to the file $2.
await_line() {
  until grep -qs "$1" "$2"; do
    kill -0 $! 2>/dev/null || refuse "$3 does not start: $(tail -n 12 "$2" | cut -c -300)"
    sleep 0.1
  done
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
  timeout -v -k 5 "$(left)" npm install --global --prefix "$PWD" --ignore-scripts --no-audit --no-fund \
    --no-update-notifier --loglevel error ./quorate.tgz >&2
  cd lib/node_modules/quorate
  # npm reports no error if it could not install an optional dependency.
  "$node" -e 'new (require("better-sqlite3"))(":memory:")' 2>/dev/null || refuse 'better-sqlite3 is missing or does not load'
  versions=$(timeout -v "$(left)" "$node" $main version --json)
  (try_controller)
  printf '\nquorate-host %s\n' "$(printf %s "$versions" | tr -d '\n')"
  trap - EXIT
}

# Prints a script that takes the host back, and fails unless both services then keep running. Keys, data and the edits of
# the operator never go back, and a bundle does only if the host has not been seen to work with it. $1 is the condition
# under which the package goes back. The script can be repeated.
way_back() {
  cat <<END
set -e
exec 8>/run/quorate-deploy-step.lock
flock 8
systemctl stop quorate-controller
# Deleting the package first makes room on a full disk.
if $1 && [ -d '$previous' ]; then rm -rf '$package'; fi
if [ -f $saved/files.tar ]; then tar -xpf $saved/files.tar -C /; fi
if cmp -s $settings $saved/after.yaml; then
  cp -p $saved/before.yaml $settings.partial
  mv $settings.partial $settings
fi
if $1 && [ -d '$previous' ]; then
  if [ -f '$previous.tar' ]; then tar -xpf '$previous.tar' -C /; fi
  mv '$previous' '$package'
fi
END
  cat <<'END'
systemctl daemon-reload
# systemd may have unloaded a unit that is stopped.
systemctl reset-failed quorate-nats quorate-controller 2>/dev/null || :
systemctl restart quorate-nats quorate-controller
started=$(systemctl show --property InvocationID quorate-nats quorate-controller)
sleep 3
for unit in quorate-nats quorate-controller; do
  if systemctl --quiet is-active $unit && echo "$started" | grep -qx "$(systemctl show --property InvocationID $unit)"; then continue; fi
  journalctl --quiet --output cat --lines 8 --unit $unit >&2
  echo "$unit does not keep running." >&2
  exit 1
done
END
}

# Saves the files that an installation replaces, with a script that restores them.
save() {
  rm -rf $saved
  mkdir -m 700 $saved
  tar -cf $saved/partial.tar --exclude=local.conf etc/quorate/ca.pem etc/quorate/installed.json etc/quorate/nats $units
  mv $saved/partial.tar $saved/files.tar
  cat >$saved/go-back <<END
$(way_back "[ -f $saved/upgrade ]")
if [ -f $saved/upgrade ]; then rm -f $pending '$previous.tar'; fi
rm -rf $saved '$staging'
echo 'The earlier files are restored, and the services were restarted. Check the cluster with: quorate status'
END
  : >"$saved/incarnation-$1"
}

# Uses only options that every release has. The command has already verified that this is the host of the bundle.
install_with() {
  program=$1/$main
  shift
  printf '%s\n' "$bundle" | timeout -v -k 5 $(($(left) + 20)) "$node" "$program" deploy install - --behind-nat --quiet \
    --timeout "$(left)s" "$@" 2>&1
}

# Reads the bundle from standard input, and chooses the staged package with the SHA-256 $1, if that is not empty.
receive() {
  bundle=$(timeout "$seconds" cat)
  await_other_steps
  next=$package
  [ -z "$1" ] || next=$staging/$1/lib/node_modules/quorate
}

# Runs a command with the settings that systemd would give to the controller as variables. $1 is the path of Node.
with_unit_settings() {
  "$1" -e '
    const fs = require("node:fs"), { spawnSync } = require("node:child_process");
    const systemctl = (...words) => spawnSync("systemctl", words, { encoding: "utf8" }).stdout ?? "";
    const show = (name) => systemctl("show", "quorate-controller", "--value", "--property", name);
    const unescaped = (text) => text.replace(/\\(?:\n|(.))/g, "$1");
    const unquoted = (text) => /^\x27(.*)\x27$/s.exec(text)?.[1] ?? unescaped(text.replace(/^"(.*)"$/s, "$1"));
    const words = (name) => (show(name).match(/"(\\.|[^"\\])*"|\S+/g) ?? []).map(unquoted);
    const assignments = (text) => [...text.matchAll(/^[ \t]*(\w+)[ \t]*=[ \t]*("(?:\\[^]|[^"\\])*"|\x27[^\x27]*\x27|(?:\\[^]|.)*)/gm)]
      .map(([, name, value]) => [name, unquoted(value.trim())]);
    const files = (show("EnvironmentFiles").match(/^.+(?= \(ignore_errors)/gm) ?? []).flatMap((each) => fs.globSync(each).sort());
    const given = new Map([
      ...assignments(systemctl("show-environment").replace(/=\$\x27/g, "=\x27")),
      ...words("Environment").map((word) => word.split(/=(.*)/s)),
      ...files.filter(fs.existsSync).flatMap((file) => assignments(fs.readFileSync(file, "utf8"))),
    ]);
    const unset = words("UnsetEnvironment");
    const settings = [...given].filter(([name, value]) =>
      /^(QUORATE|NATS)_/.test(name) && !unset.includes(name) && !unset.includes(name + "=" + value));
    const [, , program, ...rest] = process.argv;
    const env = { PATH: process.env.PATH, ...Object.fromEntries(settings) };
    process.exit(spawnSync(program, rest, { env, stdio: "inherit" }).status ?? 1);' "$@"
}

# Prints why the package $1 refuses the settings in the file $2, if it does. Every release reads all of its settings
# before it opens a path, so with impossible paths it starts nothing.
settings_problem() {
  nowhere=/dev/null/nowhere
  said=$(with_unit_settings "$node" timeout "$(left)" "$node" "$1/$main" node --config "$2" --data-dir $nowhere --router-signing-key-file $nowhere 2>&1) ||
    [ $? != 2 ] || case $said in *$nowhere*) ;; *) printf '%s\n' "$said" | sed -n "s,$2,$settings,; s/^error: //p" ;; esac
}

# Prints why nats-server refuses its present configuration, if it does. Only its unit knows the values of variables.
nats_problem() {
  said=$("${NATS_SERVER:-nats-server}" -t -c /etc/quorate/nats/nats-server.conf 2>&1) ||
    case $said in *'variable reference'*) ;; *) printf '%s\n' "$said" ;; esac
}

# Runs the checks of an installation. The quorum is checked when it is the turn of this host.
check() {
  receive "$1"
  option=$("$node" "$next/$main" deploy install --help | grep -o -m 1 -e --accept-downtime || :)
  output=$(install_with "$next" --dry-run $option) || refuse "$output"
  # Releases before 0.5.0 do not check the settings themselves.
  output=$(settings_problem "$next" $settings)
  [ -z "$output" ] || refuse "$output"
  # An interrupted final step may have left a package behind, to which no later rollback must return.
  [ -f $pending ] || [ -f $saved/go-back ] || rm -rf "$previous" "$previous.tar"
}

# Installs the bundle from standard input, and restarts the controller. $1 is the incarnation of the controller if it is
# healthy, and $2 is the SHA-256 of the staged package to switch to. Both may be empty.
switch() {
  receive "$2"
  output=$(install_with "$next" --dry-run) || refuse "$output"
  # A second attempt must not replace the last state that worked.
  if [ ! -f $saved/go-back ] || { [ -n "$1" ] && [ ! -f "$saved/incarnation-$1" ]; }; then save "$1"; fi
  cmp -s $settings $saved/after.yaml || cp -p $settings $saved/before.yaml
  trap 'cp $settings $saved/after.yaml' EXIT
  if [ -n "$2" ]; then
    : >$saved/upgrade
    hold_gates
    # The previous package is that of the last final version, however many upgrades follow it.
    if [ -d "$previous" ]; then
      rm -rf "$package"
    else
      tar -cf "$previous.tar" $units
      mv "$package" "$previous"
    fi
    mv "$next" "$package"
  fi
  # An installation restarts a service whose files are newer than its process.
  touch $drop_in
  output=$(install_with "$package") || {
    [ $? -lt 124 ] || journalctl --quiet --output cat --lines 8 --unit quorate-nats --unit quorate-controller >&2
    printf '%s\n' "$output" >&2
    exit 1
  }
}

finish() {
  await_other_steps
  rm -rf $saved "$staging"
}

hold_gates() {
  echo 'Run `quorate deploy finalize` or `quorate deploy rollback` on the machine with the keys.' >$pending
  sync $pending /etc/quorate
}

release_gates() {
  await_other_steps
  rm -rf $saved $pending
  sync /etc/quorate
}

discard_previous() {
  await_other_steps
  rm -rf "$staging" "$previous.tar"
  # Rename first, so that an interruption leaves no partial package to go back to.
  if [ -d "$previous" ]; then mv "$previous" "$staging"; fi
  rm -rf "$staging"
}

# Prints the version that a rollback would leave on this host, the protocol version that the data needs, and why the
# services would not start.
inspect() {
  if [ -d "$previous" ]; then cd "$previous"; else cd "$package"; fi
  versions=$(timeout -v "$(left)" "$node" $main version --json)
  data=$(with_unit_settings "$node" printenv QUORATE_DATA_DIR | grep .) ||
    data=$(sed -n "s/^ *dataDir: *[\"']\{0,1\}\([^\"'#]*[^\"'# ]\).*/\1/p" $settings)
  restored=$settings
  if cmp -s $settings $saved/after.yaml; then restored=$saved/before.yaml; fi
  problem=$(settings_problem "$PWD" $restored)
  [ -n "$problem" ] || [ -f $saved/files.tar ] || problem=$(cd / && nats_problem)
  "$node" -e '
    const [versions, data, isKept, problem] = process.argv.slice(1);
    let needs = null;
    try {
      const model = new (require("better-sqlite3"))(data + "/model.db", { readonly: true });
      const gates = model.prepare("SELECT value FROM records WHERE bucket = ?").pluck().all("gate");
      needs = Math.max(1, ...gates.map((gate) => JSON.parse(gate).version));
    } catch {}
    console.log("\nquorate-host", JSON.stringify({ ...JSON.parse(versions), needs, problem, isKept: isKept !== "" }));
  ' "$versions" "${data:-/var/lib/quorate}" "$([ ! -d "$previous" ] || echo kept)" "$problem"
}

roll_back() {
  sh -c "$(way_back true)" >&2
  await_other_steps
  rm -rf $saved "$staging" "$previous.tar" $pending
}

# `deploy install` uses this step too, also before the first installation.
[ "$step" = with_unit_settings ] || locate
"$step" "$@"
