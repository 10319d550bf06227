# pg_quorum.spec - RPM packages of the extension and of its command.
#
#   rpmbuild -bb --define 'pgmajorversion 17' rpm/pg_quorum.spec
#
# for the PostgreSQL of PostgreSQL's own repository (PGDG), whose names the
# packages follow.  The source is the archive that "make dist" makes.
#
# --without python leaves out the client, and --without websockets the need for wslay.
# Where the system lacks what they need, that is the default, and --with undoes it.

%{!?pgmajorversion:%global pgmajorversion 17}
%{!?pginstdir:%global pginstdir /usr/pgsql-%{pgmajorversion}}

# The client needs Python 3.11.
%if 0%{?rhel} && 0%{?rhel} < 10
%bcond_with python
%else
%bcond_without python
%endif

%if 0%{?rhel}
%bcond_with websockets
%else
%bcond_without websockets
%endif

%if %{with python}
%{!?python3_sitelib:%global python3_sitelib %(/usr/bin/python3 -c 'import sysconfig; print(sysconfig.get_path("purelib"))')}
%else
%{warn:leaving out python3-pg_quorum, which needs Python 3.11 as the system's python3}
%endif

%global make_options PG_CONFIG=%{pginstdir}/bin/pg_config WEBSOCKETS=%{?with_websockets:yes}%{!?with_websockets:no}

# What the command uses.  These systems split Perl's library into many packages.
%global command_modules perl(constant) perl(lib) perl(overload) perl(parent) perl(Carp) perl(Cwd) perl(Digest::SHA) perl(Errno) perl(Exporter) perl(Fcntl) perl(File::Basename) perl(File::Path) perl(File::Spec) perl(File::Temp) perl(FindBin) perl(Getopt::Long) perl(HTTP::Tiny) perl(IO::File) perl(IO::Handle) perl(IO::Select) perl(IO::Socket::IP) perl(JSON::PP) perl(List::Util) perl(MIME::Base64) perl(POSIX) perl(Socket) perl(Text::Wrap) perl(Time::HiRes) perl(Time::Local) perl(URI::Escape) perl(URI::Split) perl(File::Find)

Name:           pg_quorum_%{pgmajorversion}
Version:        2.0.0
Release:        1%{?dist}
Summary:        Replicated key-value store inside PostgreSQL %{pgmajorversion}
License:        PostgreSQL
URL:            https://pgxn.org/dist/pg_quorum/
Source0:        pg_quorum-%{version}.zip

BuildRequires:  diffutils
BuildRequires:  findutils
BuildRequires:  gcc
BuildRequires:  krb5-devel
BuildRequires:  libcurl-devel
BuildRequires:  libnghttp2-devel
BuildRequires:  libxcrypt-devel
BuildRequires:  (llhttp-devel or http-parser-devel)
BuildRequires:  make
BuildRequires:  openssl-devel
BuildRequires:  perl-interpreter
BuildRequires:  %{command_modules}
BuildRequires:  postgresql%{pgmajorversion}-devel
BuildRequires:  protobuf-c-compiler
BuildRequires:  protobuf-c-devel
BuildRequires:  unzip
BuildRequires:  zlib-devel
%if %{with websockets}
BuildRequires:  wslay-devel
%endif
Requires:       libcurl
Requires:       postgresql%{pgmajorversion}-server
Recommends:     pg_quorum-common

%description
pg_quorum turns several PostgreSQL instances into one replicated key-value
store, for configuration, service discovery, leader election and locks. It
replicates with Raft, and has the semantics of etcd: revisions, transactions,
watches and leases. SQL functions and etcd's own clients use it.

This package contains the extension for PostgreSQL %{pgmajorversion}. Installing
it does not change any PostgreSQL instance.

%package -n pg_quorum-common
Summary:        Command and documentation of pg_quorum
BuildArch:      noarch
Requires:       findutils
Requires:       gzip
Requires:       openssl
Requires:       perl-interpreter
Requires:       %{command_modules}
Requires:       shadow-utils
Requires:       util-linux
# Only "pg_quorum etcd" uses these, and a system may have them in a repository that is off.
Recommends:     perl(IO::Socket::SSL) perl(Net::DNS) perl(YAML::XS)
Recommends:     nss_wrapper
Recommends:     bsdcat

%description -n pg_quorum-common
This package contains the command pg_quorum, which creates the members of a
cluster, and the documentation.

%if %{with python}
%package -n python3-pg_quorum
Summary:        Client of pg_quorum for Python, shell scripts and cron
BuildArch:      noarch
BuildRequires:  python3-devel >= 3.11
Requires:       python3 >= 3.11
Requires:       python3-psycopg3 >= 3.1
Suggests:       python3-asyncpg

%description -n python3-pg_quorum
This package contains the library for Python 3, and the command pg_quorum_run,
which runs any command under a lock, on one of several machines, or whenever
keys change. It needs no PostgreSQL server on the machine.
%endif

%prep
%setup -q -n pg_quorum-%{version}

%build
%{__make} %{?_smp_mflags} %{make_options}
scripts/manual-page >pg_quorum.1
cli/pg_quorum completion >pg_quorum.bash

%install
%{__make} install DESTDIR=%{buildroot} %{make_options}
install -D -m 755 cli/pg_quorum %{buildroot}%{_bindir}/pg_quorum
(cd cli && find PgQuorum -type f ! -name README.md -exec install -D -m 644 {} %{buildroot}%{_datadir}/pg_quorum/{} ';')
install -D -m 644 -t %{buildroot}%{_datadir}/pg_quorum/monitoring monitoring/*
install -D -m 644 -t %{buildroot}%{_mandir}/man1 pg_quorum.1
install -D -m 644 pg_quorum.bash %{buildroot}%{_datadir}/bash-completion/completions/pg_quorum
%if %{with python}
install -D -m 755 -t %{buildroot}%{_bindir} clients/python/bin/pg_quorum_run
mkdir -p %{buildroot}%{python3_sitelib}
cp -r clients/python/src/pg_quorum clients/python/src/pg_quorum_run %{buildroot}%{python3_sitelib}
%endif

%files
%license LICENSE
%{pginstdir}/lib/pg_quorum*.so
%{pginstdir}/lib/pg_quorum_inspect
%{pginstdir}/share/extension/pg_quorum*

%files -n pg_quorum-common
%license LICENSE
%doc README.md docs
%{_bindir}/pg_quorum
%{_datadir}/pg_quorum
%{_datadir}/bash-completion/completions/pg_quorum
%{_mandir}/man1/pg_quorum.1*

%if %{with python}
%files -n python3-pg_quorum
%license LICENSE
%doc clients/python/README.md docs/reference/run.md
%{_bindir}/pg_quorum_run
%{python3_sitelib}/pg_quorum
%{python3_sitelib}/pg_quorum_run
%endif

%changelog
* Mon Dec 28 2026 pg_quorum developers <maintainers@pg-quorum.invalid> - 2.0.0-1
- CHANGELOG.md lists the releases and their changes.
