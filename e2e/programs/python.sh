#!/usr/bin/env bash
# python.sh PYTHON COMMIT runs the Python tests of a release against the binary in SKEIN_BINARY.
# PYTHON has today's package installed. Further arguments go to pytest.
set -euo pipefail
python=$1 commit=$2
shift 2
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
git -C "$(dirname "$0")/../.." archive "$commit" | tar -x -C "$scratch"
cd "$scratch/clients/python"
pytest=("$python" -m pytest -q -p no:cacheprovider "$@")

left_out=(--deselect tests/test_sqlalchemy_versions.py::test_the_pool_restores_the_isolation_level) # It expects an error for SERIALIZABLE.
if [ "$commit" = 25cb0e2 ]; then
  left_out+=(
    --deselect tests/test_register.py::test_a_failure_keeps_the_old_frame # It expects an error for a frame that loads now.
    --deselect tests/test_embedded_engine.py::test_a_host_is_never_a_path # Its stand-in for skein.connect returns no connection.
  )
fi
if [ "$commit" = 15cc590 ] || [ "$commit" = 0d0e464 ]; then
  left_out+=(
    --deselect 'tests/test_open_files.py::test_types_of_nested_json[[{"a":1}] [[1]]-JSON-' # A mixed array is a list of JSON.
    --deselect 'tests/test_open_files.py::test_types_of_nested_json[values12-JSON-'        # An object with 201 keys is a map.
  )
fi
if [ "$commit" = 0d0e464 ]; then
  left_out+=(--deselect tests/test_open_inference.py::test_times_compare_as_times) # The times in a list are times, not text.
fi
echo "The tests of $commit with today's package"
"${pytest[@]}" "${left_out[@]}"

echo "The tests of $commit with its own package"
PYTHONPATH=$PWD/src "${pytest[@]}" tests/test_{arrow_types,connection,feed,parameters,register,transaction_statements,values}.py
