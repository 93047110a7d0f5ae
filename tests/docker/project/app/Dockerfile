ARG BASE
FROM ${BASE} AS server
COPY server.pl /
CMD ["perl", "/server.pl"]

FROM server AS other
CMD ["false"]
