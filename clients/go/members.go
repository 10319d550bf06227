package pgquorum

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// A member is a server that the client can connect to: also a proxy or a pooler.
type member struct {
	config  *pgx.ConnConfig
	cluster string    // in which a learned member must be
	failed  time.Time // needs the mutex of its source

	lacksPoll atomic.Bool
}

// learned is true if another member has named it, and not the application.
func (m *member) learned() bool { return m.cluster != "" }

// parseMembers returns a member for each host.
func parseMembers(texts []string) (list []*member, err error) {
	if len(texts) == 0 {
		texts = []string{""}
	}
	for _, text := range texts {
		if text != "" && !strings.Contains(text, "://") && !strings.Contains(text, "=") {
			text = "postgresql://" + text
		}
		parsed, err := pgxpool.ParseConfig(text) // accepts the options of a pool too
		if err != nil {
			return nil, err
		}
		// pgx would take these options of libpq for settings of the server.  The client has its own time limits.
		settings := parsed.ConnConfig.RuntimeParams
		maps.DeleteFunc(settings, func(name, _ string) bool {
			return strings.HasPrefix(name, "keepalives") || name == "tcp_user_timeout"
		})
		settings["application_name"] = cmp.Or(settings["application_name"], "pg-quorum-go")
		// A host has several ways if sslmode leaves a choice.
		for all := ways(parsed.ConnConfig); len(all) > 0; {
			n := 1
			for n < len(all) && all[n].Host == all[0].Host && all[n].Port == all[0].Port {
				n++
			}
			list, all = append(list, &member{config: withWays(*parsed.ConnConfig, all[:n])}), all[n:]
		}
	}
	return list, nil
}

func ways(c *pgx.ConnConfig) []*pgconn.FallbackConfig {
	return append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
}

func withWays(c pgx.ConnConfig, all []*pgconn.FallbackConfig) *pgx.ConnConfig {
	c.Host, c.Port, c.TLSConfig, c.Fallbacks = all[0].Host, all[0].Port, all[0].TLSConfig, all[1:]
	return &c
}

// peer returns another member, with the same login and the same checks of TLS.
func (m *member) peer(address memberAddress, cluster string) *member {
	config := m.config.Copy()
	all := ways(config)
	for _, way := range all {
		way.Host, way.Port = string(address.Host), address.Port
		if way.TLSConfig != nil && way.TLSConfig.ServerName != "" {
			way.TLSConfig.ServerName = way.Host
		}
	}
	return &member{config: withWays(*config, all), cluster: cluster}
}

// addresses returns the name and what it resolves to, each with the port.
func (m *member) addresses() []string {
	ctx, cancel := context.WithTimeout(context.Background(), reply)
	defer cancel()
	found, _ := m.config.LookupFunc(ctx, m.config.Host)
	var all []string
	for _, host := range append(found, m.config.Host) {
		all = append(all, net.JoinHostPort(host, strconv.Itoa(int(m.config.Port))))
	}
	return all
}

// revise returns the list after one of its members has told of all, and those that are new in it.
func revise(old []*member, told *response) (list, added []*member) {
	known, confirmed := map[*member][]string{}, map[*member]bool{}
	for _, m := range old {
		if !m.learned() || m.cluster == told.Cluster {
			known[m] = m.addresses()
		}
	}
	for _, address := range told.Members {
		peer, isNew := told.from.peer(address, told.Cluster), true
		for _, text := range peer.addresses() {
			for _, m := range old {
				if slices.Contains(known[m], text) {
					confirmed[m], isNew = true, false
				}
			}
		}
		if isNew {
			added = append(added, peer)
		}
	}
	// Through a tunnel or from another network, the members' addresses may be those of other servers.
	if !confirmed[told.from] {
		return old, nil
	}
	list = slices.DeleteFunc(slices.Clone(old), func(m *member) bool { return m.learned() && !confirmed[m] })
	for _, m := range added {
		list = slices.Insert(list, rand.N(len(list)+1), m)
	}
	return list, added
}
