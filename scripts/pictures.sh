#!/bin/sh
# Creates the sample report and the screenshots of the manual from real runs: `make pictures`.
# usage: pictures.sh LABRUN
set -eu
labrun=$(realpath "$1")
docs=$(realpath "$(dirname "$0")/../docs")
if ! chromium=$(command -v chromium || command -v chromium-browser || command -v google-chrome); then
    echo "Chromium is not installed, so the pictures cannot be created: apt-get install chromium" >&2
    exit 1
fi

work=$(mktemp -d)
# If root starts the servers, they run as another user.
chmod 755 "$work"
cd "$work"
export LABRUN_LANG=en LABRUN_OUTPUT="$work/output"
# Without a display, `labrun watch --open` opens no browser of its own.
unset DISPLAY WAYLAND_DISPLAY LABRUN_CLEAN
watch=
clean_up() {
    [ -z "$watch" ] || kill "$watch" || true
    "$labrun" destroy --all >/dev/null && rm -rf "$work"
}
trap clean_up EXIT
trap 'exit 130' INT TERM

# usage: screenshot NAME WIDTH,HEIGHT URL
screenshot() {
    # The live page never finishes loading, so there is a time limit. Chromium's sandbox does not work for root.
    "$chromium" --headless --no-sandbox --hide-scrollbars --user-data-dir="$work/chromium" --timeout=8000 \
        --disable-lcd-text --window-size="$2" --screenshot="$work/$1.png" "$3" >chromium.log 2>&1 || true
    if [ ! -s "$1.png" ]; then
        cat chromium.log >&2
        echo "Chromium did not create $1.png" >&2
        exit 1
    fi
}

echo "The reference lab, its report and the live page" >&2
"$labrun" deploy ha-postgres --no-publish >/dev/null
"$labrun" watch --open --json >watch.json &
watch=$!
"$labrun" verify >/dev/null
"$labrun" report >/dev/null
screenshot live 1280,820 "$(sed -n 's/.*"url": *"\([^"]*\)".*/\1/p' watch.json)"
kill "$watch"
wait "$watch" || true
watch=
"$labrun" destroy >/dev/null
# The sample shows paths relative to the folder in which labrun ran.
"$labrun" report --to sample >/dev/null
rm sample/.labrun-report
sed -i -e "s|$work/||g" -e "s|$(dirname "$labrun")/||g" sample/*.md

# Shows three sections of a report in two columns.
# usage: excerpt NAME LANGUAGE RESULT GOAL OUTAGE-BEGINS OUTAGE-ENDS
excerpt() {
    report=output/ha-postgres/runs/latest/report.$2.html
    {
        sed '/<body/q' "$report"
        echo '<div style="position: absolute; inset: -24px 24px 0; display: grid; grid-template-columns: 1fr 1fr; gap: 40px"><div>'
        sed -n "/<h2 [^>]*>$4</,/<\/p>/p" "$report"
        sed -n "/<h2 [^>]*>$3</,/<\/table>/p" "$report"
        echo '</div><div style="padding-top: 60px">'
        sed -n "/$5/,/$6/p" "$report"
    } >excerpt.html
    if [ "$(grep -c '^<h2 ' excerpt.html)" != 2 ] || ! grep -q "$6" excerpt.html; then
        echo "the headings of the report have changed: correct them in scripts/pictures.sh" >&2
        exit 1
    fi
    screenshot "$1" 1560,660 "file://$work/excerpt.html"
}
excerpt report en Result Goal 'The outage was measured' 'shortens this wait'
excerpt report.ru ru Итог 'Цель работы' 'Перерыв измерен' 'Дольше всего'

echo "Five submissions: two correct ones, two with a mistake, one without a project" >&2
for student in 1 2 3 4; do
    "$labrun" export compose submissions/student-$student >/dev/null 2>&1
done
sed -i 's/inter 3s/inter 1s/' submissions/student-2/haproxy.cfg
sed -i '/server pg-slave/s/:5432/:5433/' submissions/student-3/haproxy.cfg
sed -i '/server pg-master/s/:5432/:5433/' submissions/student-4/haproxy.cfg
mkdir submissions/student-5
echo "The project will follow." >submissions/student-5/notes.txt
# The exit code is 3 because one submission gets no mark.
"$labrun" grade submissions --backend local --to marks || [ $? = 3 ]
screenshot overview 1100,900 "file://$work/marks/overview.html"

rm -rf "$docs/sample"
cp -R sample "$docs"
cp report.png report.ru.png live.png overview.png "$docs/pictures"
ls -lh "$docs/sample" "$docs"/pictures/*.png
