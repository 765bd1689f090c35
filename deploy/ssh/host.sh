# The steps of `quorate deploy upgrade`, `renew`, `finalize` and `rollback` on one host. They send this script through
# ssh, and run it as root. It is a shell script because it must work with any installed version, even a broken one.
# The power may fail at any line, so everything is flushed to disk before a later line or step depends on it.
#   STEP TIMEOUT_SECONDS [ARGUMENT...]
# The variable `script` holds this text. The build puts each program of this folder in the place of its quoted @NAME, so
# that the script which is sent, and which is saved as `go-back`, is one file.
# shellcheck shell=sh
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
# The checksums of the units and other files that installations have generated.
written=/etc/quorate/written.sha256
units='etc/systemd/system/quorate-controller.service etc/systemd/system/quorate-nats.service'
drop_in=/etc/systemd/system/quorate-controller.service.d/10-program.conf
main=dist/packed/quorate.js
checksums=.sha256sums
# Where the folder of an archive has its own Node.
runtime=runtime/node
# The checksums of all files of an archive. Release 0.9.0 has none.
listed=archive.sha256
# Releases up to 0.9.0 mark a package that an open upgrade has installed.
switched=.switched

# Exit code 3 tells the command that the services and their files are unchanged.
refusal_code=3
refuse() {
  printf '%s\n' "$@" >&2
  exit $refusal_code
}

need() {
  for needed; do
    command -v "$needed" >/dev/null ||
      refuse "the program $needed is not installed" "Install $needed on the host, and run the same command again."
  done
}

# The seconds that this step has left. The command waits 30 s longer, so that it receives the cause of a failure.
left() {
  set -- $((deadline - $(date +%s)))
  echo $(($1 > 1 ? $1 : 1))
}

# shellcheck disable=SC2120 # It sets its own arguments.
locate() {
  [ -f $drop_in ] && [ -f /etc/quorate/installed.json ] || refuse 'no bundle is installed on this host'
  eval "set -- $(sed -n 's/^ExecStart=\(.\)/\1/p' $drop_in)"
  node=$1 package=${2%/$main}
  # The folder of an archive that was moved to another disk stays there.
  if [ "$node" = "$package/$runtime" ] && [ -L "$package" ] && ! mountpoint -q "$package/"; then
    package=$(readlink -m "$package")
    node=$package/$runtime
  fi
  # Other versions are kept next to the package, so that switching takes only renames.
  previous=$(dirname "$package")/.quorate-previous
  staging=$(dirname "$package")/.quorate-staged
  is_archive=false
  if [ "$node" = "$package/$runtime" ]; then
    is_archive=true
    # An interrupted or failed switch may have left only the previous Node.
    "$node" -e '' 2>/dev/null || node=$previous/$runtime
  else
    PATH=$(dirname "$node"):$PATH
  fi
  # Keep the nats-server that the host uses, which may not be on the PATH.
  NATS_SERVER=$(systemctl show quorate-nats --property ExecStart --value | sed -n 's/^{ path=\([^;]*\) ;.*/\1/p')
  if [ -x "$NATS_SERVER" ]; then export NATS_SERVER; else unset NATS_SERVER; fi
}

# Prints the Node that runs the package in the folder $1.
node_of() {
  if $is_archive; then echo "$1/$runtime"; else echo "$node"; fi
}

flush() {
  sync -f /etc/quorate /etc/systemd/system /var/lib "$(dirname "$package")"
}

# Renames before it deletes, so that an interruption leaves no partial folder to go back to.
discard() {
  rm -rf "$1.old"
  if [ -e "$1" ]; then mv "$1" "$1.old"; fi
  flush
  rm -rf "$1.old"
}

# Whether something is mounted below the folder $1. `find -xdev` would not notice a bind mount from the same disk.
holds_mount() {
  cut -d ' ' -f 5 /proc/self/mountinfo | sed 's/^/ /' | grep -qF " $(readlink -f "$1" | sed 's/\\/\\134/g; s/ /\\040/g')/"
}

# Removes the package in the folder $1. Of an archive, only the files that match its list are deleted. The others stay in a
# folder beside it, which is made by a rename, and so needs no room.
retire() {
  if ! $is_archive && ! holds_mount "$1"; then
    if [ "$1" = "$previous" ]; then discard "$1"; else rm -rf "$1"; fi
    return
  fi
  [ -e "$1" ] || return 0
  own=$package.kept-$(date -u +%Y%m%dT%H%M%SZ)-$$
  mv -T "$1" "$own"
  flush
  what='the whole replaced installation, which has no list of its files'
  if [ -L "$own" ]; then
    what='the link to the replaced installation'
  elif holds_mount "$own"; then
    what='the whole replaced installation, because something is mounted in it. Unmount that before you delete the folder'
  elif [ -f "$own/$listed" ]; then
    what="the files that were added to $package, or changed there"
    (
      cd "$own" &&
        find . -xdev -type f -exec sha256sum {} + | grep -aFxf $listed | cut -c 67- | tr '\n' '\0' | xargs -r0 rm -f -- &&
        folders=$(cut -c 67- $listed | sed 's,^\./,,' | sed -n 's,/[^/]*$,,p' | sort -ru) &&
        rm -f $listed $checksums $switched && {
        printf '%s' "$folders" | tr '\n' '\0' | xargs -r0 rmdir -p --
        rmdir "$own"
      } 2>/dev/null
    ) || :
  fi
  [ ! -e "$own" ] || printf '\nKept in %s: %s\n' "$own" "$what"
}

version_in() {
  grep -so '"version": *"[^"]*' "$1/package.json" | sed 's/.*"//; 1q'
}

# Whether the installed package is still that of an open upgrade.
is_upgraded() {
  if [ -s "$previous.version" ]; then
    [ "$(version_in "$package")" != "$(cat "$previous.version")" ]
  else
    [ -f "$package/$switched" ] && [ -z "$(find "$package/package.json" -cnewer "$package/$switched")" ]
  fi
}

# Copies $1 to $2, which is whole at every moment.
replace() {
  mkdir -p "$(dirname "$2")"
  cp -Ppf "$1" "$2.partial"
  sync -f "$(dirname "$2")"
  mv "$2.partial" "$2"
}

# Gives the generated file $1 a second name if it was edited, and differs from $2. That needs no room on the disk.
keep_edit() {
  if grep -qsF "  $1" $written && [ -f "$1" ] && ! grep -qxF "$(sha256sum "$1")" $written && [ "$(cat "$1")" != "$(cat "$2")" ]; then
    copy=$1.kept-$(date -u +%Y%m%dT%H%M%SZ)-$$
    ! ln "$1" "$copy" || printf '\nKept in %s: the edited %s\n' "$copy" "$1"
  fi
}

# A step continues if its ssh session is lost, so the next one waits for it.
await_other_steps() {
  exec 8>/run/quorate-deploy-step.lock
  flock -w "$seconds" 8 || refuse 'a step of an earlier command is still running'
}

# Prints facts about the host, and then locks it for as long as bytes keep arriving on standard input.
hold() {
  said=$(need flock timeout head 2>&1) || refuse "$(echo "$said" | sed 1q)"
  "$node" -e '' 2>/dev/null || refuse "the installation or its Node is missing; install Quorate in $package again"
  # Exit code 75 (EX_TEMPFAIL) tells the command that another command is working on this host.
  refusal_code=75
  exec 9>>/run/quorate-deploy.lock
  flock -w 2 9 || refuse "another upgrade or renewal is running, started by $(cat /run/quorate-deploy.lock)"
  printf '%s\n' "$1" >/run/quorate-deploy.lock
  (await_other_steps)
  "$node" -e '@facts.cjs' "$package" $saved "$(command -v npm)" "$(systemctl is-active quorate-nats)" $pending $is_archive
  while [ -n "$(timeout 60 head -c 1)" ]; do :; done
}

# Starts a controller of the package in the current folder, with an empty directory and a NATS server of its own.
try_controller() {
  trial=$(mktemp -d) program=$PWD/$main node=$(node_of "$PWD") processes=
  trap 'kill $processes 2>/dev/null || :; wait; rm -rf "$trial"' EXIT
  cd "$trial"
  password=$(cat /proc/sys/kernel/random/uuid)
  echo "authorization { user: trial, password: \"$password\" }" >nats.conf
  timeout -k 5 "$(left)" "${NATS_SERVER:-nats-server}" -c nats.conf -a 127.0.0.1 -p -1 >nats.log 2>&1 &
  processes=$!
  await_line 'Server is ready' nats.log nats-server
  echo 'cluster: trial' >quorate.yaml
  address=$(sed -n 's/.*client connections on //p' nats.log)
  # shellcheck disable=SC2046 # Each word is the name of a variable.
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

# Prints the versions of the package in the current folder, and fails unless the package and its SQLite load.
versions_here() {
  # npm reports no error if it could not install an optional dependency.
  "$(node_of "$PWD")" -e 'new (require("better-sqlite3"))(":memory:")' 2>/dev/null &&
    timeout -v "$(left)" "$(node_of "$PWD")" $main version --json | tr -d '\n' | grep protocol
}

# Unpacks quorate.tgz of the current folder into lib/node_modules/quorate.
unpack_package() {
  if $is_archive; then
    need tar gzip
    mkdir -p lib/node_modules/quorate
    said=$(tar -xzf quorate.tgz --no-same-owner --strip-components=1 -C lib/node_modules/quorate 2>&1) ||
      refuse "the archive cannot be unpacked in $staging: $(echo "$said" | tail -n 3)"
    rm quorate.tgz
    said=$(lib/node_modules/quorate/bin/quorate --version 2>&1) || refuse "${said#error: }"
    return
  fi
  # --prefix would also move the host's global configuration of npm, which may name a mirror.
  npm_config_globalconfig=$(cd / && npm config get globalconfig)
  export npm_config_globalconfig
  timeout -v -k 5 "$(left)" npm install --global --prefix "$PWD" --ignore-scripts --no-audit --no-fund \
    --no-update-notifier --loglevel error ./quorate.tgz >&2
}

# Installs the package from standard input next to the one in use, and prints its versions. $1 is its SHA-256, and $2
# the MiB that it needs.
stage() {
  need sha256sum mktemp sync
  await_other_steps
  rm -rf "$staging"
  mkdir -p "$staging/$1"
  trap 'rm -rf "$staging"' EXIT
  free=$(df -Pk "$staging" | sed -n '2s/.* \([0-9][0-9]*\)  *[0-9]*% .*/\1/p')
  if [ -z "$free" ]; then
    printf '\nWarning: could not check the free space in %s with `df -Pk`\n' "$(dirname "$staging")"
  elif [ $((free / 1024)) -lt "${2:-0}" ]; then
    refuse "$(dirname "$staging") has $((free / 1024)) MiB free, but the package needs $2 MiB." 'Free space there, and run the same command again.'
  fi
  cd "$staging/$1"
  timeout "$seconds" cat >quorate.tgz
  echo "$1  quorate.tgz" | sha256sum -c --status || refuse 'the package did not arrive completely'
  unpack_package
  cd lib/node_modules/quorate
  versions=$(versions_here) || refuse 'the package does not run, or better-sqlite3 is missing or does not load'
  (try_controller)
  sync -f .
  printf '\nquorate-host %s\n' "$versions"
  trap - EXIT
}

# Puts the archive from standard input into the folder $2 of a host that lacks Quorate. $1 and $3 are for `stage`.
put_archive() {
  is_archive=true staging=$(dirname "$2")/.quorate-staged
  stage "$1" "${3:-0}"
  # The link comes first, because a host with the folder does not get this step again.
  mkdir -p /usr/local/bin
  link=/usr/local/bin/quorate
  if [ "$(readlink $link)" != "$2/bin/quorate" ]; then
    ln -sn --backup=numbered "$2/bin/quorate" $link
    for copy in "$link".~*~; do
      if [ -e "$copy" ] || [ -L "$copy" ]; then printf '\nKept in %s: the earlier %s\n' "$copy" $link; fi
    done
  fi
  sync -f /usr/local/bin
  mv -T "$PWD" "$2"
  rm -rf "$staging"
  sync -f "$2"
}

discard_staged() {
  await_other_steps
  rm -rf "$staging"
}

# Unpacks the archive $1 into memory, if it exists.
unpack() {
  [ -f "$1" ] || return 0
  need tar gzip
  tar -xpf "$1" -C "$unpacked" 2>/dev/null && tar -xOf "$1" ${units%% *} 2>/dev/null | grep -q ExecStart ||
    refuse "$1 is damaged" 'Delete that file on the host, which then keeps its present units and bundle.'
}

# Verifies everything that the way back will install, and unpacks the files. $1 is true if the package goes back too.
verify_way_back() {
  need mktemp find sync
  unpacked=$(mktemp -d -p /run)
  trap 'rm -rf "$unpacked"' EXIT
  unpack $saved/files.tar
  $1 || return 0
  need sha256sum
  unpack "$previous.tar"
  kept=$previous
  [ -d "$kept" ] || kept=$package
  reinstall='To go back, install the earlier version there: `npm install --global ./quorate-VERSION.tgz`.'
  removal='Delete that folder'
  if $is_archive; then
    removal='Move that folder away'
    reinstall="To go back, run \`mv -T --backup=numbered $package $package.kept && mkdir -m 755 $package && tar -xzf EARLIER-ARCHIVE --strip-components=1 -C $package\` there."
  fi
  [ ! -s "$previous.version" ] || reinstall="$reinstall The earlier version is $(cat "$previous.version")."
  if [ -f $pending ] && [ ! -d "$previous" ] && is_upgraded; then
    refuse "the package in $previous is missing" "The host still has the new version. $reinstall"
  fi
  # Release 0.5.0 kept its packages without checksums. Only the files that run count, not those of the operator.
  running='  \./((dist|node_modules|runtime)/|(package\.json|bin/quorate)$)'
  versions=$(cd "$kept" && { [ ! -f "$previous/$checksums" ] || grep -aE "$running" $checksums | sha256sum -c --status; } && versions_here) ||
    refuse "the package in $kept is damaged" "$removal on the host. $reinstall"
  user=$(systemctl show --property User --value quorate-controller)
  if runuser -u "$user" -- test ! -r "$kept/$main" 2>/dev/null; then
    refuse "the user $user cannot read the package in $kept" "Run \`chmod -R a+rX $kept\` on the host."
  fi
}

has_saved_settings() {
  [ -f $saved/after.yaml ] && [ "$(cat $settings)" = "$(cat $saved/after.yaml)" ]
}

# The settings go back only if the operator has not edited them since.
restores_settings() {
  has_saved_settings && [ -s $saved/before.yaml ]
}

# Takes the host back, and fails unless both services then keep running. Keys, data and the edits of the operator never go
# back, and a bundle does only if the host has not been seen to work with it. $1 is true if the package goes back too.
# It can be repeated.
way_back() {
  await_other_steps
  verify_way_back "$1"
  systemctl stop quorate-controller
  # Deleting the package first makes room on a full disk.
  if $1 && [ -d "$previous" ]; then retire "$package"; fi
  (cd "$unpacked" && find . ! -type d) | while read -r file; do
    keep_edit "${file#.}" "$unpacked/$file"
    replace "$unpacked/$file" "/$file"
  done
  if restores_settings; then replace $saved/before.yaml $settings; fi
  flush
  if $1 && [ -d "$previous" ]; then mv "$previous" "$package"; fi
  flush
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
  rm -rf "$staging"
  discard $saved
  if $1; then rm -f $pending "$previous.tar" "$previous.version" "$package/$switched" "$package/$checksums"; fi
  flush
}

# The step that the saved script `go-back` runs.
go_back() {
  if [ -f $saved/upgrade ]; then way_back true; else way_back false; fi
  echo 'The earlier files are restored, and the services were restarted. Check the cluster with: quorate status'
}

# Saves the files that an installation replaces, with a script that restores them.
save() {
  rm -rf $saved.new
  mkdir -m 700 $saved.new
  # gzip adds a checksum to the archive.
  tar -czf $saved.new/files.tar --exclude=local.conf etc/quorate/ca.pem etc/quorate/installed.json etc/quorate/nats $units
  printf 'set -- go_back 600\n%s\n' "${script:?}" >$saved.new/go-back
  : >"$saved.new/incarnation-$1"
  discard $saved
  mv $saved.new $saved
}

# Uses only options that every supported release has. The command has already verified that this is the host of the bundle.
install_with() {
  program=$1/$main its_node=$(node_of "$1")
  shift
  printf '%s\n' "$bundle" | timeout -v -k 5 $(($(left) + 20)) "$its_node" "$program" deploy install - --behind-nat --quiet \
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
  "$1" -e '@unit-settings.cjs' "$@"
}

# Prints why the package $1 refuses the settings in the file $2, if it does. Every release reads all of its settings
# before it opens a path, so with impossible paths it starts nothing.
settings_problem() {
  nowhere=/dev/null/nowhere
  said=$(with_unit_settings "$node" timeout "$(left)" "$(node_of "$1")" "$1/$main" node --config "$2" --data-dir $nowhere --router-signing-key-file $nowhere 2>&1) ||
    [ $? != 2 ] || case $said in *$nowhere*) ;; *) printf '%s\n' "$said" | sed -n "s,$2,$settings,; s/^error: //p" ;; esac
}

# Prints why nats-server refuses its present configuration, if it does. Only its unit knows the values of variables.
nats_problem() {
  said=$("${NATS_SERVER:-nats-server}" -t -c /etc/quorate/nats/nats-server.conf 2>&1) ||
    case $said in *'variable reference'*) ;; *) printf '%s\n' "$said" ;; esac
}

# Runs the checks of an installation. The quorum is checked when it is the turn of this host. $2 is set in a dry run.
check() {
  receive "$1"
  need tar gzip sync
  [ -z "$1" ] || need find
  if [ -n "$1" ] && mountpoint -q "$package"; then
    refuse "$package is a mount point, which an upgrade cannot rename" 'Install Quorate in a folder below it.'
  fi
  output=$(install_with "$next" --dry-run --accept-downtime) || refuse "$output"
  # An interrupted final step may have left a package behind, to which no later rollback must return.
  [ -n "$2" ] || [ -f $pending ] || [ -f $saved/go-back ] || discard_previous
}

keep_package() {
  tar -czf "$previous.new" $units
  version_in "$package" >"$previous.version"
  (cd "$package" && find . -type f ! -name $checksums -exec sha256sum {} + >$checksums)
  flush
  mv "$previous.new" "$previous.tar"
  flush
  mv "$package" "$previous"
  flush
}

# Installs the bundle from standard input, and restarts the controller. $1 is the incarnation of the controller if it is
# healthy, and $2 is the SHA-256 of the staged package to switch to. Both may be empty.
switch() {
  receive "$2"
  output=$(install_with "$next" --dry-run) || refuse "$output"
  # A second attempt must not replace the last state that worked.
  if [ ! -f $saved/go-back ] || { [ -n "$1" ] && [ ! -f "$saved/incarnation-$1" ]; }; then save "$1"; fi
  has_saved_settings || replace $settings $saved/before.yaml
  trap 'replace $settings $saved/after.yaml; flush' EXIT
  if [ -n "$2" ]; then
    : >$saved/upgrade
    hold_gates
    # The previous package is that of the last final version, however many upgrades follow it.
    if [ -d "$previous" ]; then retire "$package"; else keep_package; fi
    mv "$next" "$package"
  fi
  flush
  # An installation restarts a service whose files are newer than its process.
  touch $drop_in
  output=$(export QUORATE_HOST_CHANGED=1 && install_with "$package") || {
    [ $? -lt 124 ] || journalctl --quiet --output cat --lines 8 --unit quorate-nats --unit quorate-controller >&2
    printf '%s\n' "$output" >&2
    exit 1
  }
  printf '%s\n' "$output" | sed -n 's,^warning: \(/.*\) existed already\, and is now \(/.*\),Kept in \2: the earlier \1,p'
}

finish() {
  await_other_steps
  rm -rf "$staging"
  discard $saved
}

hold_gates() {
  echo 'Run `quorate deploy finalize` or `quorate deploy rollback` on the machine with the keys.' >$pending
  flush
}

release_gates() {
  await_other_steps
  discard $saved
  rm -f $pending
  flush
}

discard_previous() {
  await_other_steps
  rm -f "$previous.tar" "$previous.version" "$package/$switched"
  retire "$previous"
}

# Prints the statuses that this host hears, and whether its controller has run all the while.
observe() {
  before=$(systemctl show --property InvocationID quorate-controller)
  for each in "$package" "$previous"; do
    said=$(timeout -k 1 15 "$(node_of "$each")" "$each/$main" status --json --config /etc/quorate/client.yaml --timeout 5s 2>/dev/null) || :
    [ -z "$said" ] || break
  done
  state=$(systemctl show --property ActiveState --value quorate-controller)
  [ "$before" = "$(systemctl show --property InvocationID quorate-controller)" ] || state=restarted
  printf %s "$said" | "$node" -e '@observe.cjs' "$state"
}

# Prints the greeting of the NATS server at each address, or why there is none. $1 is the port, and $2 is set if the TLS
# handshake comes first. It sends no data.
probe() {
  node=$(command -v node) || node=$(dirname "$(readlink -f "$(command -v quorate)")")/../$runtime
  if [ -f $drop_in ]; then locate; fi
  "$node" -e '@probe.cjs' "$@"
}

# Prints the version that a rollback would leave on this host, the protocol version that the data needs, and why the
# services would not start.
inspect() {
  verify_way_back true
  cd "$kept"
  node=$(node_of "$kept")
  data=$(with_unit_settings "$node" printenv QUORATE_DATA_DIR | grep .) ||
    data=$(sed -n "s/^ *dataDir: *[\"']\{0,1\}\([^\"'#]*[^\"'# ]\).*/\1/p" $settings)
  restored=$settings
  if restores_settings; then restored=$saved/before.yaml; fi
  problem=$(settings_problem "$PWD" $restored)
  [ -n "$problem" ] || [ -f $saved/files.tar ] || problem=$(cd / && nats_problem)
  "$node" -e '@inspect.cjs' "$versions" "${data:-/var/lib/quorate}" "$([ ! -d "$previous" ] || echo kept)" "$problem"
}

roll_back() {
  way_back true
}

# These steps also run before the first installation.
case $step in with_unit_settings | probe | put_archive) ;; *) locate ;; esac
"$step" "$@"
