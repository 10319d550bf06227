/*-------------------------------------------------------------------------
 *
 * wire.c
 *	  The socket of a link, and the raft workers' own TLS session on it.
 *
 * A backend cannot pass its TLS session to the raft worker.  So the two workers
 * begin another one on the same socket: TLS 1.3, with a pre-shared key that is
 * exported from the first session (RFC 8446, sections 2.2 and 7.5).  See "The
 * switch" in README.md.
 *
 * OpenSSL reads and writes through the functions here.  So all records of a
 * batch leave in one system call, and an empty socket is not read again.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/network/wire.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <openssl/ssl.h>

#include "lib/stringinfo.h"
#include "port/pg_bswap.h"
#include "utils/builtins.h"

#include "util/fault.h"
#include "member/network/wire.h"
#include "util/ssl_reason.h"

#define SECRET_LABEL			"EXPERIMENTAL pg_quorum link secret"
#define NAME_LABEL				"EXPERIMENTAL pg_quorum link name"
#define KEY_IDENTITY			"pg_quorum"

#define CIPHER_NAME				"TLS_AES_256_GCM_SHA384"
#define CIPHER_ID				"\x13\x02"

/* AES-GCM is good for 2^24.5 records with one key (RFC 8446, section 5.5) */
#define RECORDS_PER_KEY			(FAULT_WANTED("short_keys") ? 4 : 1 << 20)

/* The most that one system call reads for OpenSSL */
#define INPUT_BYTES				((size_t) 128 * 1024)

/* See delay_acks() */
#define READS_PER_DELAY			16

/* An output buffer that has grown beyond this is freed when it is empty */
#define OUTPUT_KEEP_BYTES		(1024 * 1024)

struct Wire
{
	pgsocket	fd;
	WireState	state;
	const char *problem;
	size_t		may_read;		/* from the socket, until the next poll */
	uint32		reads;
	int64		records;		/* sent under the present key */
	SSL		   *ssl;			/* NULL: the bytes are plain */
	SSL_SESSION *key;			/* during the handshake */
	StringInfoData output;		/* sent up to its cursor */
};

static bool
export_bytes(SSL *ssl, const char *label, uint8 *bytes, size_t len)
{
	return SSL_export_keying_material(ssl, bytes, len, label, strlen(label),
									  NULL, 0, 0) == 1;
}

bool
wire_derive_key(void *session, WireKey *key)
{
	SSL		   *ssl = session;
	uint8		name[sizeof(key->name) / 2];

	memset(key, 0, sizeof(*key));
	/* without this extension, two sessions can share their keys (RFC 7627) */
	if (ssl == NULL ||
		(SSL_version(ssl) < TLS1_3_VERSION && SSL_get_extms_support(ssl) != 1))
		return false;
	if (!export_bytes(ssl, NAME_LABEL, name, sizeof(name)) ||
		!export_bytes(ssl, SECRET_LABEL, key->secret, sizeof(key->secret)))
	{
		ERR_clear_error();
		return false;
	}
	(void) hex_encode((const char *) name, sizeof(name), key->name);
	return true;
}

/* ---------- the socket ---------- */

/*
 * Linux acknowledges each small message at once if no data flows back, and only
 * every second one otherwise.  Ask for the latter.  That lapses when the link
 * is idle, so it is repeated.  It has no effect on other sockets than TCP's.
 */
static void
delay_acks(Wire *wire)
{
#ifdef TCP_QUICKACK
	int			off = 0;

	if (++wire->reads % READS_PER_DELAY == 0)
		(void) setsockopt(wire->fd, IPPROTO_TCP, TCP_QUICKACK, &off,
						  sizeof(off));
#endif
}

static size_t
read_socket(Wire *wire, char *bytes, size_t size)
{
	ssize_t		n;

	if (wire->may_read == 0)
		return 0;
	delay_acks(wire);
	n = recv(wire->fd, bytes, size, MSG_DONTWAIT);
	if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
		wire->state = WIRE_CLOSED;
	/* after a short read the socket is empty */
	if (n < (ssize_t) size)
		wire->may_read = 0;
	else
		wire->may_read -= Min(size, wire->may_read);
	return Max(n, 0);
}

int
wire_flush(Wire *wire)
{
	StringInfo	output = &wire->output;

	if (wire->state > WIRE_OPEN)
		return -1;
	if (output->cursor < output->len)
	{
		ssize_t		n = send(wire->fd, output->data + output->cursor,
							 output->len - output->cursor,
							 MSG_DONTWAIT | MSG_NOSIGNAL);

		if (n < 0 && errno != EAGAIN && errno != EINTR)
		{
			wire->state = WIRE_CLOSED;
			return -1;
		}
		output->cursor += (int) Max(n, 0);
	}
	if (output->cursor >= output->len - output->cursor)
	{
		output->len -= output->cursor;
		memmove(output->data, output->data + output->cursor, output->len);
		output->cursor = 0;
	}
	if (output->len == 0 && output->maxlen > OUTPUT_KEEP_BYTES)
	{
		output->data = repalloc(output->data, OUTPUT_KEEP_BYTES);
		output->maxlen = OUTPUT_KEEP_BYTES;
	}
	return output->len > 0;
}

/* ---------- what OpenSSL calls ---------- */

static int
bio_read(BIO *bio, char *bytes, int size)
{
	size_t		n = read_socket(BIO_get_data(bio), bytes, size);

	BIO_clear_retry_flags(bio);
	if (n > 0)
		return (int) n;
	BIO_set_retry_read(bio);
	return -1;
}

static int
bio_write(BIO *bio, const char *bytes, int len)
{
	Wire	   *wire = BIO_get_data(bio);

	appendBinaryStringInfo(&wire->output, bytes, len);
	return len;
}

static long
bio_control(BIO *bio, int command, long number, void *pointer)
{
	return command == BIO_CTRL_FLUSH;
}

static int
find_key(SSL *ssl, const unsigned char *identity, size_t len,
		 SSL_SESSION **key)
{
	const Wire *wire = SSL_get_app_data(ssl);

	if (wire->key == NULL || SSL_SESSION_up_ref(wire->key) != 1)
		return 0;
	*key = wire->key;
	return 1;
}

static int
use_key(SSL *ssl, const EVP_MD *digest, const unsigned char **identity,
		size_t *len, SSL_SESSION **key)
{
	*identity = (const unsigned char *) KEY_IDENTITY;
	*len = strlen(KEY_IDENTITY);
	return find_key(ssl, *identity, *len, key);
}

/* ---------- the session ---------- */

/* NULL if it cannot be made */
static SSL_CTX *
tls_context(void)
{
	static SSL_CTX *context;

	if (context != NULL)
		return context;
	context = SSL_CTX_new(TLS_method());
	if (context == NULL ||
		SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) != 1 ||
		SSL_CTX_set_max_proto_version(context, 0) != 1 ||
		SSL_CTX_set_ciphersuites(context, CIPHER_NAME) != 1 ||
		SSL_CTX_set_num_tickets(context, 0) != 1)
	{
		SSL_CTX_free(context);
		context = NULL;
		return NULL;
	}
	SSL_CTX_clear_options(context, SSL_OP_ALLOW_NO_DHE_KEX);
	SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_psk_find_session_callback(context, find_key);
	SSL_CTX_set_psk_use_session_callback(context, use_key);
	return context;
}

/* NULL if it cannot be made */
static BIO *
make_bio(Wire *wire)
{
	static BIO_METHOD *method;
	BIO		   *bio;

	if (method == NULL)
	{
		method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "pg_quorum link");
		if (method == NULL)
			return NULL;
		BIO_meth_set_read(method, bio_read);
		BIO_meth_set_write(method, bio_write);
		BIO_meth_set_ctrl(method, bio_control);
	}
	bio = BIO_new(method);
	if (bio != NULL)
	{
		BIO_set_data(bio, wire);
		BIO_set_init(bio, 1);
	}
	return bio;
}

static void
set_broken(Wire *wire)
{
	wire->state = WIRE_BROKEN;
	wire->problem = ssl_reason("unknown error");
}

static bool
make_session(Wire *wire, const WireKey *key)
{
	const SSL_CIPHER *cipher;
	BIO		   *bio;

	if (tls_context() == NULL ||
		(wire->ssl = SSL_new(tls_context())) == NULL ||
		(bio = make_bio(wire)) == NULL)
		return false;
	SSL_set_bio(wire->ssl, bio, bio);
	cipher = SSL_CIPHER_find(wire->ssl, (const unsigned char *) CIPHER_ID);
	wire->key = SSL_SESSION_new();
	return cipher != NULL && wire->key != NULL &&
		SSL_set_app_data(wire->ssl, wire) == 1 &&
		SSL_SESSION_set1_master_key(wire->key, key->secret,
									sizeof(key->secret)) == 1 &&
		SSL_SESSION_set_cipher(wire->key, cipher) == 1 &&
		SSL_SESSION_set_protocol_version(wire->key, TLS1_3_VERSION) == 1;
}

static Wire *
make_wire(pgsocket fd, const WireKey *key)
{
	Wire	   *wire = palloc0(sizeof(Wire));

	wire->fd = fd;
	wire->state = key != NULL ? WIRE_OPENING : WIRE_OPEN;
	initStringInfo(&wire->output);
	if (key != NULL && !make_session(wire, key))
		set_broken(wire);
	return wire;
}

/* It does not read ahead: what follows the handshake is for libpq. */
Wire *
wire_for_sender(pgsocket fd, const WireKey *key)
{
	Wire	   *wire = make_wire(fd, key);

	if (wire->state == WIRE_OPENING)
		SSL_set_accept_state(wire->ssl);
	return wire;
}

Wire *
wire_for_receiver(pgsocket fd, const WireKey *key)
{
	Wire	   *wire = make_wire(fd, key);

	if (wire->state == WIRE_OPENING)
	{
		SSL_set_connect_state(wire->ssl);
		/* no authority is trusted, so no certificate can replace the key */
		SSL_set_verify(wire->ssl, SSL_VERIFY_PEER, NULL);
		SSL_set_read_ahead(wire->ssl, 1);
		SSL_set_default_read_buffer_len(wire->ssl, INPUT_BYTES);
	}
	return wire;
}

void
wire_free(Wire *wire)
{
	SSL_free(wire->ssl);
	SSL_SESSION_free(wire->key);
	pfree(wire->output.data);
	pfree(wire);
}

WireState
wire_state(const Wire *wire)
{
	return wire->state;
}

const char *
wire_problem(const Wire *wire)
{
	return wire->state == WIRE_BROKEN ? wire->problem : "connection closed";
}

static void
shake_hands(Wire *wire)
{
	int			rc = SSL_do_handshake(wire->ssl);

	if (rc == 1 ? !SSL_session_reused(wire->ssl) :
		SSL_get_error(wire->ssl, rc) != SSL_ERROR_WANT_READ)
		set_broken(wire);
	/* these few bytes always fit, since the other side has read all before */
	else if (wire_flush(wire) != 0)
		wire->state = WIRE_CLOSED;
	else if (rc == 1)
	{
		wire->state = WIRE_OPEN;
		SSL_SESSION_free(wire->key);
		wire->key = NULL;
	}
}

void
wire_poll(Wire *wire, size_t limit)
{
	wire->may_read = limit;
	/* SSL_get_error() would see the errors of others in this process */
	if (wire->ssl != NULL && ERR_peek_error() != 0)
		ERR_clear_error();
	if (wire->state == WIRE_OPENING)
		shake_hands(wire);
}

size_t
wire_read(Wire *wire, char *bytes, size_t size)
{
	size_t		total = 0;

	if (wire->ssl == NULL)
		return read_socket(wire, bytes, size);
	while (wire->state == WIRE_OPEN && total < size &&
		   (wire->may_read > 0 || SSL_has_pending(wire->ssl)))
	{
		size_t		n;

		if (SSL_read_ex(wire->ssl, bytes + total, size - total, &n) != 1)
		{
			if (SSL_get_error(wire->ssl, 0) != SSL_ERROR_WANT_READ)
				set_broken(wire);
			break;
		}
		total += n;
	}
	return total;
}

/* The receiver is not asked to do the same, because it must send nothing */
bool
wire_renew_key_if_due(void *session, int64 *records)
{
	if (*records < RECORDS_PER_KEY)
		return true;
	*records = 0;
	return session == NULL || SSL_version(session) < TLS1_3_VERSION ||
		SSL_key_update(session, SSL_KEY_UPDATE_NOT_REQUESTED) == 1;
}

int64
wire_records_of(uint32 len)
{
	return 1 + (WIRE_FRAME_HEAD + len) / SSL3_RT_MAX_PLAIN_LENGTH;
}

void
wire_put(Wire *wire, const char *bytes, uint32 len)
{
	char		record[SSL3_RT_MAX_PLAIN_LENGTH];
	uint32		length = pg_hton32(sizeof(uint32) + len);
	size_t		first = Min(len, sizeof(record) - WIRE_FRAME_HEAD);
	size_t		n;

	Assert(wire->state == WIRE_OPEN && wire->ssl != NULL);
	/* the head of the frame gets no record of its own */
	record[0] = 'd';
	memcpy(record + 1, &length, sizeof(length));
	memcpy(record + WIRE_FRAME_HEAD, bytes, first);
	wire->records += wire_records_of(len);
	if (!wire_renew_key_if_due(wire->ssl, &wire->records) ||
		SSL_write_ex(wire->ssl, record, WIRE_FRAME_HEAD + first, &n) != 1 ||
		(first < len &&
		 SSL_write_ex(wire->ssl, bytes + first, len - first, &n) != 1))
		set_broken(wire);
}
