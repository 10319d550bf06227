/*-------------------------------------------------------------------------
 *
 * etcd_client.h
 *	  A client for another etcd server, over its JSON API.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/etcd_client.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_ETCD_CLIENT_H
#define PGQ_SQL_ETCD_CLIENT_H

#include <protobuf-c/protobuf-c.h>

typedef struct EtcdClient EtcdClient;

/*
 * The server to connect to.  The files are paths on this PostgreSQL server.
 * If ca_file is NULL, the system's certificate authorities are used.  If
 * cert_file is NULL, the client sends no certificate.
 */
typedef struct EtcdEndpoint
{
	const char *url;			/* http://host:port or https://host:port */
	const char *ca_file;
	const char *cert_file;
	const char *key_file;
} EtcdEndpoint;

/*
 * Make a client, which connects at its first call.  It is allocated in the
 * current memory context, and its connection is closed when that context is
 * reset, also after an error.  It uses no HTTP proxy and follows no redirect.
 *
 * ERROR 22023 for an invalid URL, 58P01 if libcurl is not installed.
 */
extern EtcdClient *etcd_client_open(const EtcdEndpoint *endpoint);

/*
 * Log in.  Later calls send the token.  Returns false if authentication is not
 * enabled on the server.
 */
extern bool etcd_client_login(EtcdClient *client, const char *user,
							  const char *password);

/*
 * Call a unary method.  path is relative to /v3, for example "/kv/range".  The
 * response is palloc'd.  The call can be cancelled.
 *
 * ERROR 08001 if no connection can be made, 58030 if a certificate or key file
 * cannot be loaded, 08006 if the connection fails or the server is silent for a
 * minute, 08P01 if the response is malformed, 28P01 if the login is refused,
 * 42501 for missing permission, 55000 for any other refusal.  The error detail
 * quotes etcd's message.
 */
extern ProtobufCMessage *
etcd_client_call(EtcdClient *client, const char *path,
				 const ProtobufCMessage *request,
				 const ProtobufCMessageDescriptor *response);

#endif							/* PGQ_SQL_ETCD_CLIENT_H */
