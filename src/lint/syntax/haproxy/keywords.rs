//! The keywords of HAProxy 2.4 to 3.5, separated by spaces (Configuration Manual, sections 3, 4.1 and 5).

/// The newest version whose keywords are here.
pub const VERSION: (u32, u32) = (3, 5);

/// The keywords of the sections `defaults`, `frontend`, `backend` and `listen`.
pub const PROXY: &str = "\
    acl backlog balance bind capture clitcpka-cnt clitcpka-idle clitcpka-intvl compression cookie crt declare default-server \
    default_backend description disabled dispatch dynamic-cookie-key email-alert enabled error-log-format errorfile errorfiles \
    errorloc errorloc302 errorloc303 external-check filter force-persist fullconn grace guid hash-balance-factor \
    hash-preserve-affinity hash-type http-after-response http-check http-error http-request http-response http-reuse \
    http-send-name-header id ignore-persist load-server-state-from-file log log-format log-format-sd log-steps log-tag \
    max-keep-alive-queue max-session-srv-conns maxconn mode monitor monitor-uri no option persist quic-initial rate-limit redirect \
    retries retry-on server server-state-file-name server-template source srvtcpka-cnt srvtcpka-idle srvtcpka-intvl ssl-f-use \
    stats stick stick-table tcp-check tcp-request tcp-response timeout transparent unique-id-format unique-id-header \
    use-fcgi-app use-server use_backend bind-process be-unpublished decompression filter-config filter-disable filter-enable \
    filter-sequence force-be-switch";

/// The common keywords of the section `global`. It has hundreds of others.
pub const GLOBAL: &str = "\
    chroot daemon description external-check grace group gid log log-tag master-worker maxconn maxconnrate nbproc nbthread no \
    node pidfile spread-checks stats uid ulimit-n user";

/// The words after `option`.
pub const OPTIONS: &str = "\
    abortonclose accept-invalid-http-request accept-invalid-http-response accept-unsafe-violations-in-http-request \
    accept-unsafe-violations-in-http-response allbackups checkcache clitcpka contstats disable-h2-upgrade dontlog-normal \
    dontlognull external-check forwarded forwardfor h1-case-adjust-bogus-client h1-case-adjust-bogus-server http-buffer-request \
    http-drop-request-trailers http-drop-response-trailers http-ignore-probes http-keep-alive http-no-delay \
    http-pretend-keepalive http-restrict-req-hdr-names http-server-close http-use-htx http-use-proxy-header http_proxy httpchk \
    httpclose httplog httpslog idle-close-on-response independent-streams ldap-check log-health-checks log-separate-errors \
    logasap mysql-check nolinger originalto persist pgsql-check prefer-last-server redis-check redispatch smtpchk socket-stats \
    splice-auto splice-request splice-response spop-check srvtcpka ssl-hello-chk tcp-check tcp-smart-accept tcp-smart-connect \
    tcpka tcplog transparent use-small-buffers";

/// The keywords of the section `resolvers`.
pub const RESOLVERS: &str =
    "accepted_payload_size hold nameserver parse-resolv-conf resolution_pool_size resolve_retries timeout";

/// The words after `timeout`.
pub const TIMEOUTS: &str =
    "check client client-fin client-hs connect http-keep-alive http-request queue server server-fin tarpit tunnel";

/// The words after `mode`.
pub const MODES: &str = "tcp http log spop haterm";

/// The words after `balance`.
pub const ALGORITHMS: &str =
    "roundrobin static-rr leastconn first hash source uri url_param hdr random rdp-cookie log-hash sticky";

/// The words after `stats` in a proxy.
pub const STATS: &str = "admin auth enable hide-version http-request realm refresh scope show-desc show-legends show-modules show-node show-version uri";

/// The words after `http-check` and `tcp-check`.
pub const CHECK_RULES: &str = "\
    comment connect disable-on-404 expect send send-binary send-binary-lf send-lf send-state set-var set-var-fmt set-vars-from-map \
    unset-var";

/// The first word after `http-check expect` and `tcp-check expect`.
pub const MATCHES: &str = "\
    ! status rstatus string rstring string-lf hdr fhdr binary rbinary binary-lf custom min-recv comment ok-status error-status \
    tout-status on-success on-error status-code";

/// The options of a server that have no value, besides those that start with `no-` and `force-`.
pub const SERVER_FLAGS: &str = "\
    agent-check allow-0rtt backup check check-reuse-pool check-send-proxy check-sni-auto check-ssl check-via-socks4 disabled \
    enabled non-stick renegotiate send-proxy send-proxy-v2 send-proxy-v2-ssl send-proxy-v2-ssl-cn sni-auto ssl ssl-reuse stick \
    strict-maxconn tfo tls-tickets pha";

/// The options of a server that have a value.
pub const SERVER_VALUES: &str = "\
    addr agent-addr agent-inter agent-port agent-send alpn ca-file check-alpn check-pool-conn-name check-proto check-sni ciphers \
    ciphersuites client-sigalgs cookie crl-file crt curves downinter error-limit fall fastinter guid hash-key id idle-ping \
    init-addr init-state inter interface log-bufsize log-proto max-reuse maxconn maxqueue minconn namespace npn observe on-error \
    on-marked-down on-marked-up pool-conn-name pool-low-conn pool-max-conn pool-purge-delay port proto proxy-v2-options redir \
    resolve-net resolve-opts resolve-prefer resolvers rise set-proxy-v2-tlv-fmt shard sigalgs slowstart sni socks4 source \
    ssl-max-ver ssl-min-ver tcp-ut track usesrc verify verifyhost weight ws cc from healthcheck http-hardening ktls \
    name quic-cc-algo tcp-md5sig";

/// The options of `bind` that have no value, besides those that start with `no-` and `force-`.
pub const BIND_FLAGS: &str = "\
    accept-proxy allow-0rtt defer-accept generate-certificates prefer-client-ciphers quic-force-retry ssl strict-sni tfo \
    tls-tickets transparent v4v6 v6only";

/// The options of `bind` that have a value.
pub const BIND_VALUES: &str = "\
    accept-netscaler-cip alpn backlog ca-file ca-ignore-err ca-sign-file ca-sign-pass ca-verify-file cc ciphers ciphersuites \
    client-sigalgs crl-file crt crt-ignore-err crt-list curves default-crt ecdhe ech expose-fd gid group guid-prefix id \
    idle-ping interface ktls label level maxconn mode mss name namespace nbconn nice npn process proto quic-cc-algo \
    quic-socket severity-output shards sigalgs ssl-max-ver ssl-min-ver tcp-md5sig tcp-ss tcp-ut thread tls-ticket-keys uid \
    user verify http-hardening";

/// The actions for HTTP. `track-sc` is followed by a number.
pub const ACTIONS: &str = "\
    add-acl add-header add-headers-bin allow auth cache-store cache-use capture del-acl del-header del-headers-bin del-map deny \
    disable-l7-retry do-log do-resolve early-hint normalize-uri ot-group otel-group pause redirect reject replace-header \
    replace-path replace-pathq replace-uri replace-value return sc-add-gpc sc-inc-gpc sc-inc-gpc0 sc-inc-gpc1 sc-set-gpt \
    sc-set-gpt0 send-spoe-group set-bandwidth-limit set-bc-mark set-bc-tos set-dst set-dst-port set-fc-mark set-fc-tos \
    set-header set-headers-bin set-log-level set-map set-mark set-method set-nice set-path set-pathq set-priority-class \
    set-priority-offset set-query set-retries set-src set-src-port set-status set-timeout set-tos set-uri set-var set-var-fmt \
    silent-drop strict-mode tarpit track-sc unset-var use-service wait-for-body wait-for-handshake close do-ocsp-request \
    set-vars-from-map";

/// The actions for TCP.
pub const TCP_ACTIONS: &str = "\
    accept attach-srv capture do-log do-resolve expect-netscaler-cip expect-proxy ot-group otel-group reject sc-add-gpc \
    sc-inc-gpc sc-inc-gpc0 sc-inc-gpc1 sc-set-gpt sc-set-gpt0 send-spoe-group set-bandwidth-limit set-bc-mark set-bc-tos \
    set-dst set-dst-port set-fc-mark set-fc-tos set-log-level set-mark set-nice set-priority-class set-priority-offset \
    set-retries set-src set-src-port set-tos set-var set-var-fmt silent-drop switch-mode track-sc unset-var use-service \
    close do-ocsp-request set-vars-from-map";

/// The names of what a condition can test, up to their first `_` or `.`.
pub const FETCHES: &str = "\
    51d accept acl act always avg base base32 base32+src baseq bc be bin bool bs bytes capture connslots cook cookie cpu cur \
    da-csv-fetch date distcc dst dump env fc fcgi fe fs hdr hostname http int internal ipv4 ipv6 last lat lua meth method nbproc \
    nbsrv path pathq payload pid prio proc query queue quic rand rdp rep req request res resp sc sc0 sc1 sc2 scook server shdr \
    so spoe src srv ssl status stopping str table term tgroup thread txn unique-id uptime url url32 url32+src urlp uuid var wait waiting \
    wurfl-get wurfl-get-all h2 master set-cookie worker";

/// The conditions that need no `acl` line.
pub const CONDITIONS: &str = "\
    FALSE HTTP HTTP_1.0 HTTP_1.1 HTTP_2.0 HTTP_3.0 HTTP_CONTENT HTTP_URL_ABS HTTP_URL_SLASH HTTP_URL_STAR LOCALHOST \
    METH_CONNECT METH_DELETE METH_GET METH_HEAD METH_OPTIONS METH_POST METH_PUT METH_TRACE RDP_COOKIE REQ_CONTENT TRUE WAIT_END";

/// The facilities of a `log` line.
pub const FACILITIES: &str = "\
    kern user mail daemon auth syslog lpr news uucp cron auth2 ftp ntp audit alert cron2 local0 local1 local2 local3 local4 \
    local5 local6 local7";

/// The levels of a `log` line.
pub const LEVELS: &str = "emerg alert crit err warning notice info debug";

/// Whether a list has a keyword, which can have arguments in parentheses.
pub fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| word.split('(').next() == Some(known))
}
