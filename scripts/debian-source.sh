# debian-source.sh - download a source package of Debian; sourced by bash.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   scripts/debian-source.sh

# shellcheck shell=bash

# download_source FOLDER PACKAGE SUITE [RUNNER...]
# Download the files of a source package into a folder, from the Debian mirror that apt uses.
# An empty SUITE means those of this system.  RUNNER, such as as_pg, runs the commands that
# write.  apt gets lists of its own, so that the sources of this machine stay as they are.
download_source()
{
	local folder=$1 package=$2 suite=${3:-\$(RELEASE)} runner=("${@:4}")
	local apt=("${runner[@]}" env -C "$folder" apt-get -q -o Dir::Etc::SourceList="$folder/sources.list"
		-o Dir::Etc::SourceParts=- -o Dir::State::Lists="$folder/lists" -o Dir::Cache="$folder")
	"${runner[@]}" mkdir -p "$folder/lists/partial" || return
	apt-get indextargets --format "deb-src \$(REPO_URI) $suite main" 'Label: Debian' |
		sort -u | "${runner[@]}" tee "$folder/sources.list" || return
	"${apt[@]}" update && "${apt[@]}" source --download-only "$package"
}
