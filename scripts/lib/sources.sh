# sources.sh - the files that scripts/lint and scripts/format work on, and their tools.
#
# Sourced by bash after common.sh, in the top folder of the repository.  It creates the
# folder $work, which is removed at exit.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   scripts/lib/sources.sh

# shellcheck shell=bash

baseline=ca28a80
cache=${XDG_CACHE_HOME:-$HOME/.cache}/pg_quorum
work=$(mktemp -d) || die "could not create a temporary folder"
trap 'rm -rf "$work"' EXIT

git() { command git -c core.quotePath=false "$@"; }

# Print the renames of each commit, then those that are not committed yet.  One comparison
# with the baseline would lose a file that has moved and later changed much.
renames()
{
	local options=(--name-status --find-renames --diff-filter=R)
	git log --reverse --first-parent --diff-merges=first-parent --format= "${options[@]}" "$baseline..HEAD" &&
		cp "$(git rev-parse --git-path index)" "$work/index" &&
		GIT_INDEX_FILE=$work/index git add --intent-to-add . &&
		GIT_INDEX_FILE=$work/index git diff "${options[@]}" HEAD
}

# Print the files that the baseline did not have, under this name or another.
new_files()
{
	local -A old
	local file from to
	git ls-tree -r --name-only "$baseline" >"$work/old" || die "the history must contain commit $baseline"
	renames >"$work/renames" || die "could not compare the files with commit $baseline"
	while read -r file; do old[$file]=1; done <"$work/old"
	while IFS=$'\t' read -r _ from to; do
		old[$to]=${old[$from]:-}
		old[$from]=
	done <"$work/renames"
	git ls-files --cached --others --exclude-standard | while read -r file; do
		[ -n "${old[$file]:-}" ] || [ ! -f "$file" ] || say "$file"
	done
}

# Print the names of these files as git has them.  Exits if one does not exist.
named_files()
{
	local file
	for file; do
		[ -f "$file" ] || die "there is no file \"$file\""
	done
	realpath --no-symlinks --relative-base=. -- "$@"
}

# Set $language to that of a file.  "none" is for text, data, and the settings of tools,
# which their readers check.
find_language()
{
	local kind=${1##*/} first
	read -r first <"$1"
	[[ $first != '#!'* ]] || kind=$first
	[[ $1 != .github/workflows/*.yml ]] || kind=.workflow
	case "$kind" in
		.workflow) language=workflow ;;
		'#!'*perl*|*.p[lm]) language=perl ;;
		'#!'*python*|*.py) language=python ;;
		'#!'*node|*.js|*.[cm]js|*.ts) language=javascript ;;
		'#!'*[/\ ]sh|'#!'*[/\ ]bash|*.sh) language=shell ;;
		*.[ch]) language=c ;;
		*.sql) language=sql ;;
		*.proto) language=proto ;;
		*.go) language=go ;;
		playbook.yml) language=ansible ;;
		*.yaml) language=yaml ;;
		*.java) language=java ;;
		*.rb) language=ruby ;;
		*.md|*.txt|*.out|*.tsv|*.json|*.jsonl|*.sha256|*.conf|*.control|*.ld|*.mk) language=none ;;
		*.toml|*.ini|*.xml|go.mod|go.sum|py.typed|*.html|*.css|*.svg|*.png) language=none ;;
		*.docs|*.install|*.manpages|*.j2) language=none ;;
		'#!'*|?*.*|Dockerfile) language=unknown ;;
		*) language=none ;;
	esac
}

# Read names of files, and print each after its language.
with_languages()
{
	local file language
	while read -r file; do
		find_language "$file"
		say "$language $file"
	done
}

# The files that can change the verdict on all files of a language
declare -A settings_of=([c]=.clang-tidy [perl]='.perlcriticrc .perltidyrc' [sql]=.sqlfluff
	[python]='ruff.toml *requirements.txt' [javascript]='.prettierrc.json *tsconfig.json *package-lock.json'
	[go]='*go.mod' [java]='*checkstyle.xml')

# changed_since COMMIT
# Read the lines of with_languages, and print those that need a new check.  The tools for C and Perl
# are slow, and get the changed files.  Another language is checked whole if any of it has changed.
changed_since()
{
	local -A is_changed is_whole
	local language file patterns
	cat >"$work/candidates"
	git diff --name-only "$1" -- >"$work/changed" || die "could not compare the files with commit \"$1\""
	git ls-files --others --exclude-standard >>"$work/changed"
	while read -r file; do is_changed[$file]=1; done <"$work/changed"
	for language in "${!settings_of[@]}"; do
		read -ra patterns <<<"${settings_of[$language]}"
		git diff --quiet --diff-filter=M "$1" -- "${patterns[@]}" || is_whole[$language]=1
	done
	while read -r language file; do
		[[ -z ${is_changed[$file]:-} || $language =~ ^(c|perl)$ ]] || is_whole[$language]=1
	done <"$work/candidates"
	while read -r language file; do
		[ -z "${is_changed[$file]:-}${is_whole[$language]:-}" ] || say "$language $file"
	done <"$work/candidates"
}

needing_check()
{
	if [ -n "${PGQ_BASE:-}" ]; then
		changed_since "$PGQ_BASE"
	else
		cat
	fi
}

# The toolchains that the scripts do not install
declare -A toolchain_of=([go]=go [workflow]=go [javascript]=npm [java]=mvn
	[python]=$PYTHON [sql]=$PYTHON [proto]=$PYTHON [yaml]=$PYTHON [ansible]=$PYTHON)

# for_each_language FUNCTION LIST LANGUAGE...
# Call a function with each language and its files in LIST, a file that with_languages wrote.
# Prints a line for each language, the output of those that failed, and the totals.  Returns 1
# if one failed.
for_each_language()
{
	local action=$1 list=$2 language files output passed=0 failed=0 skipped=0
	shift 2
	for language; do
		mapfile -t files < <(sed -n "s/^$language //p" "$list")
		[ ${#files[@]} -gt 0 ] || continue
		if ! command -v "${toolchain_of[$language]:-sh}" >/dev/null; then
			skipped=$((skipped + 1))
			say "skipped: $language, because ${toolchain_of[$language]} is not installed"
		elif output=$("$action" "$language" "${files[@]}" 2>&1); then
			passed=$((passed + 1))
			say "ok - $language, ${#files[@]} files"
		else
			failed=$((failed + 1))
			say "not ok - $language, ${#files[@]} files"
			say "$output"
		fi
	done
	if [ $((passed + failed + skipped)) -eq 0 ]; then
		skipped=1
		say "skipped: there is no file to check"
	fi
	say "$passed passed, $failed failed, $skipped skipped"
	[ "$failed" -eq 0 ]
}

# Print a short digest of a file, for the name of a folder of the cache.
short_digest() { sha256sum <"$1" | cut -c 1-16; }

# A slow tool need not see the same input twice.  It has a folder of results in the cache, with
# an empty file, named by the digest, for each input that has passed.

# results_folder TOOL FILE...
# Print the folder for this version of a tool, and these files of settings.
results_folder()
{
	local digest
	digest=$("$1" --version | cat - "${@:2}" | short_digest /dev/stdin) || return
	mkdir -p "$cache/$1-$digest" && say "$cache/$1-$digest"
}

# not_passed FOLDER
# Read lines "DIGEST FILE", and print the files that have no result.
not_passed()
{
	local digest file
	while read -r digest file; do
		[ -e "$1/$digest" ] || say "$file"
	done
}

# record_passed FOLDER
# Read lines "DIGEST FILE", and record that these inputs have passed.
record_passed()
{
	local digest
	while read -r digest _; do
		: >"$1/$digest"
	done
}

# install_once NAME COMMAND...
# Run a command in the folder NAME of the cache, unless it has succeeded there before.
# Prints the folder.
install_once()
{
	local folder=$cache/$1
	shift
	mkdir -p "$folder" && (
		cd "$folder" && exec 9>lock && flock 9 || exit
		[ -e installed ] || { "$@" && touch installed; }
	) >&2 && say "$folder"
}

# tools FILE SCRIPT
# Install what a file of scripts/lib/lint-tools lists, by a shell script that runs in a copy of
# that folder.  Prints the copy.
tools()
{
	local digest
	digest=$(short_digest "$REPO/scripts/lib/lint-tools/$1")
	install_once "lint-$digest" sh -c "cp \"\$0\"/scripts/lib/lint-tools/* . && $2" "$REPO"
}

python_tools() { tools requirements.txt "$PYTHON -m venv . && bin/pip -q install -r requirements.txt"; }
node_tools() { tools package-lock.json 'npm ci --ignore-scripts --no-audit --no-fund --loglevel error'; }
