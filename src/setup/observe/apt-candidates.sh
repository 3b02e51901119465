#!/bin/bash
# Prints what apt would install with fresh lists, and with SOURCES in place of setup's current sources.
# It works on a copy of the lists, so it changes nothing and needs none of apt's locks.
# Usage: apt-candidates.sh SOURCES 'MISSING_PREREQUISITE...' [PACKAGE...]
source ../remote/sections.sh
source ../apply/apt-lock.sh
sources=$1
read -ra prerequisites <<<"$2"
shift 2

# That stage writes the provider's mirror into the sources.
await_first_boot cloud-config.service 120 >&2

# /tmp may be in memory.
dir=$(mktemp -d -p /var/tmp) && cd "$dir" || exit
trap 'rm -r "$dir"' EXIT
chmod 755 .
mkdir lists parts
cp -p /var/lib/apt/lists/*{Release,_Packages}* lists
cp -pL /etc/apt/sources.list.d/* parts
own=$dir/parts/kornak-setup.sources
rm -f "$own"
cat >apt.conf <<END
Dir { State::Lists "$dir/lists"; Cache "$dir"; Etc::SourceParts "$dir/parts"; };
Acquire { Languages "none"; Retries "1"; };
#clear APT::Update;
APT::Update::Error-Mode "any";
END

# Runs apt-get, and prints only why it failed.
try_apt() {
  timeout 90 apt-get -qq -c apt.conf "$@" >output 2>&1
  case $? in
    0) ;;
    124) echo 'the repositories did not answer within 90 s' ;;
    *) grep -E '^(E: |W: .*(GPG|OpenPGP|signature))' output || tail -n 1 output ;;
  esac
}

section listsError
try_apt update

section sourcesError
if [ ${#prerequisites[@]} -gt 0 ]; then
  try_apt download "${prerequisites[@]}"
  for file in *.deb; do dpkg-deb --extract "$file" root; done
fi
key=$(sed -n 's/^Signed-By: //p' <<<"$sources")
if [ -f "root$key" ]; then
  sources=${sources/"$key"/$dir/root$key}
elif [[ -n $key && ! -f $key ]]; then
  echo 'its postgresql-common is too old to have the key of apt.postgresql.org, so add that repository by hand instead'
fi
if [ -d root/usr/share/ca-certificates ]; then
  cat root/usr/share/ca-certificates/*/*.crt >authorities.crt
  echo "Acquire::https::CaInfo \"$dir/authorities.crt\";" >>apt.conf
fi
if [ -n "$sources" ]; then
  printf %s "$sources" >"$own"
  try_apt -o "Dir::Etc::SourceList=$own" -o Dir::Etc::SourceParts=- --no-list-cleanup update
  # This fails if another file names the same repository with another key.
  try_apt indextargets --no-release-info
fi

section dependencies
[ $# -gt 0 ] && apt-cache -c apt.conf show --no-all-versions "$@" 2>/dev/null |
  awk '$1 == "Package:" {name = $2} $1 == "Depends:" {$1 = name; print}'

section candidates
compgen -G 'lists/*_Packages*' && [ $# -gt 0 ] && apt-cache -c apt.conf policy "$@"
exit 0
