# yaml-language-server: $schema=../../schema/lab.schema.json
#
# Two sites on one nginx. The steps only send requests, so they also grade a student's own compose project.
lab: labrun/v1
name: nginx-tls

title: {ru: "Лабораторная работа: nginx и HTTPS", en: "Lab: nginx and HTTPS"}
topic: {ru: "Сертификат, виртуальные хосты, перенаправление и alias", en: "A certificate, virtual hosts, a redirect and an alias"}
goal:
  ru: >-
    Настроить один nginx для двух сайтов, `red.test` и `blue.test`, с одним портом для HTTP и одним для HTTPS. В своём
    проекте compose сервис может называться как угодно; используйте порты 80 и 443 или 8080 и 8443. Записи в DNS не нужны.
    Каждая часть оценивается отдельно и только по ответам сервера.
  en: >-
    Configure one nginx for two sites, `red.test` and `blue.test`, with one port for HTTP and one for HTTPS. In your own
    compose project, the service can have any name; use the ports 80 and 443, or 8080 and 8443. No DNS entries are needed.
    Each part is graded separately, and only by the server's responses.

about:
  audience: {ru: начинающие, en: beginners}
  takes: 2s
  learn:
    - {ru: обслуживать два сайта по HTTPS на одном порту, en: serve two sites over HTTPS on one port}
    - {ru: отличать alias от root, en: tell alias from root}

topology:
  certificates:
    sites: {days: 90, hosts: [red.test, blue.test]}
  nodes:
    web:
      kind: service
      program: {command: [nginx, -p, "{{ node.dir }}", -c, nginx.conf], package: nginx}
      files:
        nginx.conf: files/nginx.conf
        red/index.html: {text: red site}
        blue/index.html: {text: blue site}
        shared/note.txt: {text: shared note}
      ports: {http: 8080, https: 8443}
      publish: {http: 8080, https: 8443}

parts:
  - id: https
    title: {ru: HTTPS с проверкой сертификата, en: Verified HTTPS}
    text:
      ru: >-
        Для каждого из имён `red.test` и `blue.test` сервер должен по TLS 1.2 или 1.3 предъявить действующий сертификат на это
        имя: в `subjectAltName`, а если такого расширения нет — в `CN`. Сертификат может быть общим. В вашем проекте он может
        быть самоподписанным; издатель проверяется, только если сертификат выдал labrun.
      en: >-
        For each of the names `red.test` and `blue.test`, the server must present over TLS 1.2 or 1.3 a certificate that is
        valid now and has this name: in `subjectAltName`, or in `CN` if there is no such extension. Both can share one
        certificate. In your own project, it can be self-signed; the issuer is verified only if labrun has issued the
        certificate.
    proves:
      ru: Для обоих имён сервер предъявляет сертификат с верным именем и сроком действия.
      en: For both names, the server presents a certificate with the right name and dates.
    points: 3
    files: [web/nginx.conf]
    figures:
      - title: {ru: "Первый запрос по HTTPS, с рукопожатием", en: "The first request over HTTPS, with its handshake"}
        step: red
        ms: step_ms
    steps:
      - id: red
        title: {ru: Сертификат подходит для red.test, en: The certificate fits red.test}
        http: {on: web, port: https, path: /, tls: {host: red.test, any_issuer: true}}
        expect:
          - {holds: status is not none, ru: сервер отвечает по HTTPS, en: the server answers over HTTPS}
      - id: blue
        title: {ru: Сертификат подходит для blue.test, en: The certificate fits blue.test}
        http: {on: web, port: https, path: /, tls: {host: blue.test, any_issuer: true}}
        expect:
          - {holds: status is not none, ru: сервер отвечает по HTTPS, en: the server answers over HTTPS}
      - id: red-signed
        title: {ru: Клиент с корневым сертификатом доверяет red.test, en: A client with the authority's certificate trusts red.test}
        http: {on: web, port: https, path: /, tls: {host: red.test}}
        when: nodes.web.certificates is not none
        expect:
          - {holds: status is not none, ru: сервер отвечает по HTTPS, en: the server answers over HTTPS}
      - id: blue-signed
        title:
          ru: Клиент с корневым сертификатом доверяет blue.test
          en: A client with the authority's certificate trusts blue.test
        http: {on: web, port: https, path: /, tls: {host: blue.test}}
        when: nodes.web.certificates is not none
        proves: {ru: Он подписан удостоверяющим центром лабораторной., en: The lab's authority has signed it.}
        expect:
          - {holds: status is not none, ru: сервер отвечает по HTTPS, en: the server answers over HTTPS}

  - id: hosts
    title: {ru: Два виртуальных хоста, en: Two virtual hosts}
    text:
      ru: >-
        `https://red.test/` должен отвечать кодом 200 и страницей со словами `red site`, а `https://blue.test/` — со словами
        `blue site`. Слов другого сайта на странице быть не должно. Регистр букв не важен.
      en: >-
        `https://red.test/` must answer with status 200 and a page with the words `red site`, and `https://blue.test/` with
        the words `blue site`. Neither page may have the other site's words. Upper and lower case make no difference.
    proves: {ru: На одном адресе и порту у каждого имени своя страница., en: "On one address and port, each name has its own page."}
    points: 3
    steps:
      - id: red
        title: {ru: У red.test своя страница, en: red.test has its own page}
        http: {on: web, port: https, path: /, tls: {host: red.test, insecure: true}, expect_status: 200}
        expect:
          - holds: "'red site' in body | string | lower"
            ru: в ответе есть «red site»
            en: the response contains “red site”
            now: body
          - holds: body | string is not matching('(?i)\bblue site')
            ru: в ответе нет «blue site»
            en: the response does not contain “blue site”
            now: body
      - id: blue
        title: {ru: У blue.test своя страница, en: blue.test has its own page}
        http: {on: web, port: https, path: /, tls: {host: blue.test, insecure: true}, expect_status: 200}
        expect:
          - holds: "'blue site' in body | string | lower"
            ru: в ответе есть «blue site»
            en: the response contains “blue site”
            now: body
          - holds: body | string is not matching('(?i)\bred site')
            ru: в ответе нет «red site»
            en: the response does not contain “red site”
            now: body

  - id: redirect
    title: {ru: С HTTP на HTTPS, en: From HTTP to HTTPS}
    text:
      ru: >-
        Для обоих имён запрос `http://ИМЯ/a/b?c=1` должен получить код 301, 302, 307 или 308 и заголовок `Location:
        https://ИМЯ/a/b?c=1`. После имени может стоять любой порт.
      en: >-
        For both names, a request for `http://NAME/a/b?c=1` must get status 301, 302, 307 or 308 with the header `Location:
        https://NAME/a/b?c=1`. Any port may follow the name.
    proves:
      ru: Запрос по HTTP перенаправляется на HTTPS с тем же именем, путём и параметрами.
      en: A request over HTTP is redirected to HTTPS with the same name, path and query.
    points: 2
    steps:
      - id: red
        title: {ru: red.test перенаправляет на HTTPS, en: red.test redirects to HTTPS}
        http: {on: web, port: http, path: "/a/b?c=1", headers: {Host: red.test}}
        expect:
          - {holds: "status in [301, 302, 307, 308]", ru: ответ — перенаправление, en: the response is a redirect}
          - holds: headers.location | default('') is matching('^https://red\.test(:\d+)?/a/b\?c=1$')
            ru: перенаправление ведёт на https://red.test/a/b?c=1
            en: the redirect leads to https://red.test/a/b?c=1
            now: headers.location | default(none)
      - id: blue
        title: {ru: blue.test перенаправляет на HTTPS, en: blue.test redirects to HTTPS}
        http: {on: web, port: http, path: "/a/b?c=1", headers: {Host: blue.test}}
        expect:
          - {holds: "status in [301, 302, 307, 308]", ru: ответ — перенаправление, en: the response is a redirect}
          - holds: headers.location | default('') is matching('^https://blue\.test(:\d+)?/a/b\?c=1$')
            ru: перенаправление ведёт на https://blue.test/a/b?c=1
            en: the redirect leads to https://blue.test/a/b?c=1
            now: headers.location | default(none)

  - id: alias
    title: {ru: Общая папка, en: A shared folder}
    text:
      ru: >-
        С помощью `alias` показать одну папку на обоих сайтах по пути `/docs/`. Проверяется, что `https://ИМЯ/docs/note.txt`
        для обоих имён отвечает кодом 200 и текстом со словами `shared note` в любом регистре.
      en: >-
        With `alias`, show one folder under `/docs/` on both sites. The check is that `https://NAME/docs/note.txt` answers for
        both names with status 200 and a text with the words `shared note`, in upper or lower case.
    proves: {ru: Оба сайта отдают заметку по пути /docs/note.txt., en: Both sites serve the note at /docs/note.txt.}
    points: 2
    steps:
      - id: red
        title: {ru: red.test отдаёт заметку, en: red.test serves the note}
        http: {on: web, port: https, path: /docs/note.txt, tls: {host: red.test, insecure: true}, expect_status: 200}
        expect:
          - holds: "'shared note' in body | string | lower"
            ru: в ответе есть «shared note»
            en: the response contains “shared note”
            now: body
      - id: blue
        title: {ru: blue.test отдаёт заметку, en: blue.test serves the note}
        http: {on: web, port: https, path: /docs/note.txt, tls: {host: blue.test, insecure: true}, expect_status: 200}
        expect:
          - holds: "'shared note' in body | string | lower"
            ru: в ответе есть «shared note»
            en: the response contains “shared note”
            now: body

questions:
  - id: nginx-names
    ask:
      ru: Как nginx различает два сайта на одном адресе и порту?
      en: How does nginx tell two sites on one address and port apart?
    answer: nginx-names
  - id: nginx-redirect
    ask: {ru: "Защищает ли перенаправление первый запрос?", en: "Does the redirect protect the first request?"}
    answer: nginx-redirect
  - id: nginx-alias
    ask: {ru: "Чем alias отличается от root?", en: "How does alias differ from root?"}
    answer: nginx-alias
