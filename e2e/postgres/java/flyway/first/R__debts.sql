CREATE OR REPLACE VIEW debts AS
SELECT name, sum(fee) AS debt FROM member JOIN audit.loan ON loan.member = member.id GROUP BY name;
