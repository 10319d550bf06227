# debian-source.sh - download a source package of Debian; sourced by bash after common.sh.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   scripts/lib/debian-source.sh

# shellcheck shell=bash

# download_source FOLDER PACKAGE SUITE [RUNNER...]
# Download the files of a source package into a folder, from the Debian mirror that apt uses.
# An empty SUITE means those of this system.  RUNNER, such as as_pg, runs the commands that
# write.  apt gets lists of its own, so that the sources of this machine stay as they are.
download_source()
{
	local folder=$1 package=$2 suite=${3:-\$(RELEASE)} runner=("${@:4}")
	local apt=("${runner[@]}" env -C "$folder" apt-get -q -o Dir::Etc::SourceList="$folder/sources.list"
		-o Dir::Etc::SourceParts=- -o Dir::State::Lists="$folder/lists" -o Dir::Cache="$folder"
		-o Acquire::Retries=5 -c "$folder/apt.conf")
	# A new container has no lists, from which the mirror could be read.
	[ -n "$(apt-get indextargets 'Label: Debian')" ] || update_package_lists
	"${runner[@]}" mkdir -p "$folder/lists/partial" || return
	# In containers a hook of "update" deletes packages, which another apt may be installing.
	say '#clear APT::Update;' | "${runner[@]}" tee "$folder/apt.conf" >/dev/null || return
	apt-get indextargets --format "deb-src \$(REPO_URI) $suite main" 'Label: Debian' |
		sort -u | "${runner[@]}" tee "$folder/sources.list" || return
	"${apt[@]}" update && "${apt[@]}" source --download-only "$package"
}
