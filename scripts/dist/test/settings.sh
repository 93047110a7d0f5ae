# Fails if the image of a release contains settings of the machine that has built it. It runs in that image.
found=$(ls -d /etc/pip.conf /usr/local/share/labrun /usr/local/share/ca-certificates/* /etc/apt/auth.conf* 2>/dev/null || true)
found=$found$(grep -rilE 'proxy|://[^/ ]*@' /etc/apt || true)
found=$found$(grep -rh '^URIs:' /etc/apt | grep -v ' http://deb.debian.org/' || true)
# The system and Java trust only the certificates of Debian's package.
usual=$(grep -c '^mozilla/' /etc/ca-certificates.conf)
[ "$(grep -c 'BEGIN CERT' /etc/ssl/certs/ca-certificates.crt)" = "$usual" ] || found="$found ca-certificates.crt"
[ "$(keytool -list -cacerts -storepass changeit | grep -c trustedCertEntry)" = "$usual" ] || found="$found cacerts"
if [ -n "$found" ]; then
    echo "Settings of the builder: $found" >&2
    exit 1
fi
