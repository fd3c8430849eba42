SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE public.dedup_claims (
    key bytea NOT NULL,
    token bigint NOT NULL,
    expires bigint NOT NULL,
    done boolean NOT NULL,
    result bytea
);
COMMENT ON TABLE public.dedup_claims IS 'dedup claims: expires is the last valid instant, in nanoseconds since 1970, of an unfinished claim or of a completion';
CREATE SEQUENCE public.dedup_claims_token
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.dedup_claims_token OWNED BY public.dedup_claims.token;
INSERT INTO public.dedup_claims VALUES ('\x62696c6c696e6725324665753a702d31', 1, 9223372036854775807, true, NULL);
INSERT INTO public.dedup_claims VALUES ('\x', 0, 9223372036854775807, true, '\x3750324f43354d4b5a41514c4a544a4e374e334459424337324f');
INSERT INTO public.dedup_claims VALUES ('\x7265636569707400ff', 2, 9223372036854775807, true, '\x706169643a313200ff');
INSERT INTO public.dedup_claims VALUES ('\x68656c64', 3, 8079559200000000000, false, NULL);
INSERT INTO public.dedup_claims VALUES ('\x776974682d74746c', 4, 8079559200000000000, true, NULL);
INSERT INTO public.dedup_claims VALUES ('\x65787069726564', 5, 1772362800000000000, true, '\x6f6c64');
INSERT INTO public.dedup_claims VALUES ('\x6162616e646f6e6564', 6, 1772359260000000000, false, NULL);
SELECT pg_catalog.setval('public.dedup_claims_token', 7, true);
ALTER TABLE ONLY public.dedup_claims
    ADD CONSTRAINT dedup_claims_pkey PRIMARY KEY (key);
CREATE INDEX dedup_claims_expires ON public.dedup_claims USING btree (expires) WHERE (expires < '9223372036854775807'::bigint);
