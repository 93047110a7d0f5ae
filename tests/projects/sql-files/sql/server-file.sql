COPY orders FROM '/home/anna/orders.csv';
