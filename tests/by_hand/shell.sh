# What the tests define before the commands of a report. The commands run unchanged, but the containers and images of a test
# get its own prefix, and it publishes no ports. So several tests can run beside each other and beside a student's project.
#
# PREFIX is the prefix, NAMES has the names of the containers and images, and LABRUN and COMPOSE are the programs.
# LOST_LAYER matches Docker's messages about a cached layer that is gone.
set -e
trap 'echo "FAILED: $BASH_COMMAND (line $LINENO)"' ERR

labrun() {
  "$LABRUN" "$@"
  sed -i -E -e "s/(container_name: |image: )(my-[a-z0-9-]*|$(echo "$NAMES" | tr ' ' '|'))(-patroni.*)?\$/\1$PREFIX-\2\3/" \
    -e '/^ *ports:$/d' -e '/^ *- "127.0.0.1:/d' "$3/docker-compose.yml"
}

# A test that removes its images also removes the layers that this build has just taken from the cache. It then builds again.
compose_up() {
  local output status=0
  output=$(command $COMPOSE -p "$PREFIX" up "$@" 2>&1) || status=$?
  echo "$output"
  [[ $status != 0 && $output =~ $LOST_LAYER ]] || return $status
  command $COMPOSE -p "$PREFIX" up "$@"
}

docker() {
  local word name words=() is_open=yes
  if [ "$1 ${2:-}" = 'compose up' ]; then
    compose_up "${@:3}"
    return
  elif [ "$1" = compose ]; then
    command $COMPOSE -p "$PREFIX" "${@:2}"
    return
  fi
  for word; do
    name=${word#container:}
    name=${name%%:*}
    if [[ $is_open && " $NAMES " == *" $name "* ]]; then
      word=${word/$name/$PREFIX-$name}
      # The rest is the command in the container.
      [ "$1" != exec ] || is_open=
    fi
    words+=("$word")
  done
  command docker "${words[@]}"
}

# A loop that never ends is a failure, too.
sleep() {
  if [ "${BASH_LINENO[*]}" != "${WAITING_AT:-}" ]; then
    WAITING_AT=${BASH_LINENO[*]} WAITING_SINCE=$SECONDS
  elif ((SECONDS - WAITING_SINCE > PATIENCE)); then
    echo "FAILED: still waiting in line ${BASH_LINENO[0]}: $(sed -n "${BASH_LINENO[0]}p" "$0")"
    exit 1
  fi
  command sleep "$@"
}
