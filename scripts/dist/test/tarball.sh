# The tar archive, unpacked in /usr/local, on a machine with the packages that docs/operators/install.md names. Run by root.
. /test/prepare.sh
quietly apt-get install -y postgresql haproxy default-jre-headless libzookeeper-java
tar -C /usr/local --strip-components=1 -xzf /dist/labrun-*-linux-*.tar.gz
labrun doctor
cd /root
labrun run --lang en
labrun destroy
