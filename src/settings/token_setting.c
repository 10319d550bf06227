/*-------------------------------------------------------------------------
 *
 * token_setting.c
 *	  Parses the setting pg_quorum.auth_token.
 *
 * The syntax is that of etcd's option --auth-token.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/token_setting.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "settings/settings.h"
#include "settings/token_setting.h"
#include "util/trim.h"

#define JWT_DEFAULT_TTL		300

static const JwtMethod jwt_methods[] = {
	{"HS256", JWT_HMAC, "SHA256", 0},
	{"HS384", JWT_HMAC, "SHA384", 0},
	{"HS512", JWT_HMAC, "SHA512", 0},
	{"RS256", JWT_RSA, "SHA256", 0},
	{"RS384", JWT_RSA, "SHA384", 0},
	{"RS512", JWT_RSA, "SHA512", 0},
	{"PS256", JWT_RSA_PSS, "SHA256", 0},
	{"PS384", JWT_RSA_PSS, "SHA384", 0},
	{"PS512", JWT_RSA_PSS, "SHA512", 0},
	{"ES256", JWT_ECDSA, "SHA256", 256},
	{"ES384", JWT_ECDSA, "SHA384", 384},
	{"ES512", JWT_ECDSA, "SHA512", 521},
	{"EdDSA", JWT_EDDSA, NULL, 0},
};

static const JwtMethod *
find_method(const char *name)
{
	size_t		i;

	for (i = 0; i < lengthof(jwt_methods); i++)
	{
		if (strcmp(jwt_methods[i].name, name) == 0)
			return &jwt_methods[i];
	}
	return NULL;
}

static const char *
take_option(const char *option, TokenSetting *setting)
{
	const char *equals = strchr(option, '=');
	const char *name;
	const char *value;

	if (equals == NULL)
		return "An option is written as name=value.";
	name = trimmed(option, equals - option);
	value = trimmed(equals + 1, strlen(equals + 1));
	if (strcmp(name, "sign-method") == 0)
	{
		setting->method = find_method(value);
		return setting->method != NULL ? NULL :
			"sign-method is one of HS256, RS256, PS256, ES256, each also with 384 and 512, and EdDSA.";
	}
	if (strcmp(name, "pub-key") == 0)
		return strlcpy(setting->public_key, value,
					   TOKEN_PATH_BYTES) < TOKEN_PATH_BYTES ? NULL :
			"The path of pub-key is too long.";
	if (strcmp(name, "priv-key") == 0)
		return strlcpy(setting->private_key, value,
					   TOKEN_PATH_BYTES) < TOKEN_PATH_BYTES ? NULL :
			"The path of priv-key is too long.";
	if (strcmp(name, "ttl") == 0)
	{
		int64		number;
		int64		ms;

		if (!settings_parse_retention(value, &number, &ms) || number >= 0 ||
			ms < 1000)
			return "ttl is a time of at least a second, such as 5m.";
		setting->ttl = (long) (ms / 1000);
		return NULL;
	}
	return "The options are sign-method, pub-key, priv-key and ttl.";
}

const char *
token_setting_parse(const char *text, TokenSetting *setting)
{
	size_t		len = strcspn(text, ",");
	const char *kind = trimmed(text, len);

	memset(setting, 0, sizeof(*setting));
	setting->ttl = JWT_DEFAULT_TTL;
	setting->none = text[0] == '\0';
	if (setting->none || (strcmp(kind, "simple") == 0 && text[len] == '\0'))
		return NULL;
	if (strcmp(kind, "jwt") != 0)
		return "Tokens are \"simple\", or \"jwt\" with a comma and options.";
	for (text += len; *text == ','; text += len)
	{
		const char *option;
		const char *wrong;

		len = strcspn(++text, ",");
		option = trimmed(text, len);
		wrong = option[0] != '\0' ? take_option(option, setting) : NULL;
		if (wrong != NULL)
			return wrong;
	}
	if (setting->method == NULL)
		return "sign-method is missing.";
	if (setting->method->family == JWT_HMAC && setting->private_key[0] == '\0')
		return "priv-key, the file with the secret, is missing.";
	if (setting->private_key[0] == '\0' && setting->public_key[0] == '\0')
		return "pub-key or priv-key is missing.";
	return NULL;
}
