FROM postgres:15
COPY start.sh /
ENTRYPOINT ["bash", "/start.sh"]
