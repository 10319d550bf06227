# pg_quorum.spec - RPM packages of the extension and of its command.
#
#   rpmbuild -bb --define 'pgmajorversion 17' rpm/pg_quorum.spec
#
# for the PostgreSQL of PostgreSQL's own repository (PGDG), whose names the
# packages follow.  The source is the archive that "make dist" makes.

%{!?pgmajorversion:%global pgmajorversion 17}
%{!?pginstdir:%global pginstdir /usr/pgsql-%{pgmajorversion}}

# What the command uses.  These systems split Perl's library into many packages.
%global command_modules perl(constant) perl(lib) perl(overload) perl(parent) perl(Carp) perl(Cwd) perl(Digest::SHA) perl(Errno) perl(Exporter) perl(Fcntl) perl(File::Basename) perl(File::Path) perl(File::Spec) perl(File::Temp) perl(FindBin) perl(Getopt::Long) perl(HTTP::Tiny) perl(IO::File) perl(IO::Handle) perl(IO::Select) perl(IO::Socket::IP) perl(JSON::PP) perl(List::Util) perl(MIME::Base64) perl(POSIX) perl(Socket) perl(Text::Wrap) perl(Time::HiRes) perl(YAML::XS) perl(File::Find)

Name:           pg_quorum_%{pgmajorversion}
Version:        1.4.0
Release:        1%{?dist}
Summary:        Replicated key-value store inside PostgreSQL %{pgmajorversion}
License:        PostgreSQL
URL:            https://pgxn.org/dist/pg_quorum/
Source0:        pg_quorum-%{version}.zip

BuildRequires:  gcc
BuildRequires:  krb5-devel
BuildRequires:  libcurl-devel
BuildRequires:  libnghttp2-devel
BuildRequires:  libxcrypt-devel
BuildRequires:  llhttp-devel
BuildRequires:  make
BuildRequires:  openssl-devel
BuildRequires:  perl-interpreter
BuildRequires:  %{command_modules}
BuildRequires:  postgresql%{pgmajorversion}-devel
BuildRequires:  protobuf-c-compiler
BuildRequires:  protobuf-c-devel
BuildRequires:  unzip
BuildRequires:  wslay-devel
BuildRequires:  zlib-devel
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
Requires:       perl(IO::Socket::SSL) perl(Net::DNS)
Recommends:     nss_wrapper

%description -n pg_quorum-common
This package contains the command pg_quorum, which creates the members of a
cluster, and the documentation.

%prep
%setup -q -n pg_quorum-%{version}

%build
# Compilers newer than the source may have new warnings.
%{__make} %{?_smp_mflags} PG_CONFIG=%{pginstdir}/bin/pg_config WERROR=
scripts/manual-page >pg_quorum.1
cli/pg_quorum completion >pg_quorum.bash

%install
%{__make} install DESTDIR=%{buildroot} PG_CONFIG=%{pginstdir}/bin/pg_config WERROR=
install -D -m 755 cli/pg_quorum %{buildroot}%{_bindir}/pg_quorum
(cd cli && find PgQuorum -name '*.pm' -exec install -D -m 644 {} %{buildroot}%{_datadir}/pg_quorum/{} ';')
install -D -m 644 -t %{buildroot}%{_datadir}/pg_quorum/monitoring monitoring/*
install -D -m 644 -t %{buildroot}%{_mandir}/man1 pg_quorum.1
install -D -m 644 pg_quorum.bash %{buildroot}%{_datadir}/bash-completion/completions/pg_quorum

%files
%license LICENSE
%{pginstdir}/lib/pg_quorum*.so
%{pginstdir}/share/extension/pg_quorum*

%files -n pg_quorum-common
%license LICENSE
%doc README.md docs
%{_bindir}/pg_quorum
%{_datadir}/pg_quorum
%{_datadir}/bash-completion/completions/pg_quorum
%{_mandir}/man1/pg_quorum.1*

%changelog
* Mon Dec 28 2026 pg_quorum developers <maintainers@pg-quorum.invalid> - 1.4.0-1
- CHANGELOG.md lists the releases and their changes.
