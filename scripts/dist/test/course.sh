# The students' CI job of a course, as root in a container, like GitLab runs it.
. /test/prepare.sh
dpkg-deb --extract /dist/labrun_*.deb /tmp/unpacked
/tmp/unpacked/usr/bin/labrun init --course /course --lang en
cd /course/students
quietly env -u DEBIAN_FRONTEND LABRUN_PACKAGE="$(ls /dist/labrun_*.deb)" sh ci/install.sh
sh ci/check.sh | grep 'nothing to run'

lab=$(ls labs/*-tls/lab.yaml)
echo '# Changed, but not solved.' >>"$lab"
if sh ci/check.sh >/tmp/unsolved 2>&1; then
    echo "The job passed although the lab is not solved." >&2
    exit 1
fi
grep 'verdict: fail' /tmp/unsolved || { cat /tmp/unsolved >&2; exit 1; }

# The mistake in this task is a certificate for another host.
sed -i '/^      hosts:$/,/db.example.org/d' "$lab"
sh ci/check.sh
ls reports/*/*/runs/2*/junit.xml
