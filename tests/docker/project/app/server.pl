# POST /orders/N stores N in a new session. With RESOLVE_ONCE, it keeps the database's first address.
use strict;
use IO::Socket::INET;

$ENV{PGHOST} = inet_ntoa(inet_aton($ENV{PGHOST})) if $ENV{RESOLVE_ONCE};
my ($psql) = glob '/usr/lib/postgresql/*/bin/psql';
my $server = IO::Socket::INET->new(LocalPort => 3000, Listen => 50, ReuseAddr => 1) or die $!;
$SIG{TERM} = sub { exit };
$SIG{CHLD} = 'IGNORE';

while (1) {
    my $client = $server->accept or next;
    next if fork;
    $SIG{CHLD} = 'DEFAULT';
    my ($number) = <$client> =~ m{/orders/(\d+)} or exit;
    while (<$client>) { last if /^\r?$/ }
    my $error = `timeout 3 $psql -Xqc 'INSERT INTO orders VALUES ($number)' 2>&1`;
    printf $client "HTTP/1.0 %d -\r\n\r\n%s", $? ? 503 : 201, $error;
    exit;
}
