"""Compiles a module of LLVM's IR, whose functions call the engine's helpers."""

from collections.abc import Sequence
from threading import Lock
from typing import Final

from dscheck._engine import NotCompiled
from dscheck.checker.rules.native.words import HELPERS

_PREFIX: Final = "dscheck."
_lock: Final = Lock()
"""LLVM's symbols are global."""


def name_helper(name: str) -> str:
    return f"@{_PREFIX}{name}"


class MachineCode:
    """The code stays valid for as long as this object."""

    def __init__(self, definitions: Sequence[str]) -> None:
        """Raises NotCompiled if this machine cannot run generated code."""
        declarations = [
            f"declare i32 {name_helper(name)}(ptr{', i32' * count})" for name, count, _ in HELPERS
        ]
        text = "\n".join([*declarations, "declare i32 @llvm.smax.i32(i32, i32)", *definitions])
        try:
            import llvmlite.binding as llvm  # it takes longer to load than a small search takes

            llvm.check_jit_execution()
        except (ImportError, OSError) as error:
            raise NotCompiled(f"LLVM is not available: {error}") from None
        with _lock:
            llvm.initialize_native_target()
            llvm.initialize_native_asmprinter()
            for name, _, address in HELPERS:
                llvm.add_symbol(_PREFIX + name, address)
            target = llvm.Target.from_default_triple().create_target_machine(opt=1, jit=True)
            # The garbage collector could free a context of its own before the engine.
            module = llvm.parse_assembly(text)
            module.verify()
            passes = llvm.create_new_module_pass_manager()
            passes.add_simplify_cfg_pass()
            passes.add_sroa_pass()
            passes.run(module, llvm.create_pass_builder(target, llvm.create_pipeline_tuning_options()))
            self._engine = llvm.create_mcjit_compiler(module, target)
            self._engine.finalize_object()

    def find_address(self, name: str) -> int:
        return int(self._engine.get_function_address(name))
