"""`prove` and `show` find the proof and the variants of a spec."""

import inspect
import shutil
from pathlib import Path

import pytest
from quorate import CallError

from checker.cli.prove import _select_spec
from checker.lang.model import identify
from checker.library.discovery import SPECS, find
from checker.library.references import list_references


@pytest.mark.parametrize("spec", [reference.spec for reference in list_references()])
def test_a_reference_is_proved_with_its_second_file(spec):
    has_file = Path(inspect.getfile(find(spec)).replace(".py", "_proof.py")).exists()
    assert identify(_select_spec(spec, uses_proof=True)) == (f"{spec}-proof" if has_file else spec)


def test_other_specs_are_proved_as_they_are():
    assert _select_spec("raft", uses_proof=True) is find("raft")
    assert _select_spec("reference-raft", uses_proof=False) is find("reference-raft")


@pytest.mark.parametrize("name", ["versioned_counter", "mine"])
def test_a_copied_proof_must_import_the_copy(name, tmp_path, capsys):
    file = shutil.copy(SPECS / "reference" / "versioned_counter.py", tmp_path / f"{name}.py")
    proof = shutil.copy(SPECS / "reference" / "versioned_counter_proof.py", tmp_path / f"{name}_proof.py")
    with pytest.raises(CallError, match="proves the library's `ReferenceVersionedCounter`"):
        _select_spec(str(proof), uses_proof=True)
    proof.write_text(proof.read_text().replace("specs.reference.versioned_counter", name))
    _select_spec(str(proof), uses_proof=True)
    _select_spec(str(file), uses_proof=True)
    assert str(proof) in capsys.readouterr().err


def test_the_proof_in_the_library_is_no_copy():
    _select_spec(str(SPECS / "reference" / "versioned_counter_proof.py"), uses_proof=True)


def test_show_names_the_proof_and_the_variants(quorate):
    proof, _, variants = (
        quorate("show", "reference-raft").stdout.partition("\nproof\n")[2].partition("\nvariants\n")
    )
    assert "reference-raft-proof" in proof
    assert "reference-raft-forgets-vote" in variants
    assert "reference-raft-proof" not in variants


def test_a_proof_may_extend_the_librarys_for_a_subclass_beside_it(tmp_path):
    (tmp_path / "patient.py").write_text(
        "from quorate import System, frozen\n"
        "from specs.reference.raft import ReferenceRaft, Server\n"
        "class Patient(Server): ...\n"
        "@frozen\nclass PatientRaft(ReferenceRaft, System[Patient]): ...\n"
    )
    (proof := tmp_path / "patient_proof.py").write_text(
        "from patient import Patient\n"
        "from quorate import System, frozen\n"
        "from specs.reference.raft_proof import History, ReferenceRaftProof\n"
        "@frozen\nclass PatientProof(ReferenceRaftProof, System[Patient, History]): ...\n"
    )
    assert _select_spec(str(proof), uses_proof=True).__name__ == "PatientProof"
