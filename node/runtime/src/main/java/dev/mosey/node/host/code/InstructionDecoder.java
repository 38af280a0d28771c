package dev.mosey.node.host.code;

import static java.util.Map.entry;

import com.github.icedland.iced.x86.Code;
import com.github.icedland.iced.x86.CpuidFeature;
import com.github.icedland.iced.x86.Instruction;
import com.github.icedland.iced.x86.dec.ByteArrayCodeReader;
import com.github.icedland.iced.x86.dec.Decoder;
import com.github.icedland.iced.x86.dec.DecoderError;
import dev.mosey.policy.eligibility.CpuFeatures;
import java.util.BitSet;
import java.util.Map;
import java.util.Set;

/**
 * Collects the optional instruction sets of machine code, with iced-x86. It decodes in sequence, so
 * constants between functions can add a set that the code does not use.
 */
final class InstructionDecoder {
  private static final int INSTRUCTION_BYTES_MAX = 15;

  /** The sets beyond {@link CpuFeatures#BASIC}, by the decoder's number. */
  private static final Map<Integer, String> NAMES =
      Map.ofEntries(
          entry(CpuidFeature.AES, "aes"),
          entry(CpuidFeature.PCLMULQDQ, "pclmulqdq"),
          entry(CpuidFeature.RDRAND, "rdrand"),
          entry(CpuidFeature.ADX, "adx"),
          entry(CpuidFeature.RDSEED, "rdseed"),
          entry(CpuidFeature.RTM, "rtm"),
          entry(CpuidFeature.HLE_OR_RTM, "rtm"),
          entry(CpuidFeature.SHA, "sha_ni"),
          entry(CpuidFeature.CLFLUSHOPT, "clflushopt"),
          entry(CpuidFeature.CLWB, "clwb"),
          entry(CpuidFeature.AVX512F, "avx512f"),
          entry(CpuidFeature.AVX512BW, "avx512f"),
          entry(CpuidFeature.AVX512VL, "avx512f"),
          entry(CpuidFeature.AVX512DQ, "avx512f"),
          entry(CpuidFeature.AVX512CD, "avx512f"),
          entry(CpuidFeature.AVX512_IFMA, "avx512f avx512ifma"),
          entry(CpuidFeature.AVX512_VBMI, "avx512f avx512vbmi"),
          entry(CpuidFeature.AVX512_VBMI2, "avx512f avx512_vbmi2"),
          entry(CpuidFeature.AVX512_VNNI, "avx512f avx512_vnni"),
          entry(CpuidFeature.AVX512_BITALG, "avx512f avx512_bitalg"),
          entry(CpuidFeature.AVX512_VPOPCNTDQ, "avx512f avx512_vpopcntdq"),
          entry(CpuidFeature.AVX512_BF16, "avx512f avx512_bf16"),
          entry(CpuidFeature.AVX512_FP16, "avx512f avx512_fp16"),
          entry(CpuidFeature.AVX512_VP2INTERSECT, "avx512f avx512_vp2intersect"),
          entry(CpuidFeature.GFNI, "gfni"),
          entry(CpuidFeature.VAES, "vaes"),
          entry(CpuidFeature.VPCLMULQDQ, "vpclmulqdq"),
          entry(CpuidFeature.AVX_VNNI, "avx_vnni"),
          entry(CpuidFeature.AMX_TILE, "amx_tile"),
          entry(CpuidFeature.AMX_INT8, "amx_int8"),
          entry(CpuidFeature.AMX_BF16, "amx_bf16"),
          entry(CpuidFeature.RDPID, "rdpid"),
          entry(CpuidFeature.MOVDIRI, "movdiri"),
          entry(CpuidFeature.MOVDIR64B, "movdir64b"),
          entry(CpuidFeature.SERIALIZE, "serialize"),
          entry(CpuidFeature.WAITPKG, "waitpkg"),
          entry(CpuidFeature.SSE4A, "sse4a"),
          entry(CpuidFeature.XOP, "xop"),
          entry(CpuidFeature.TBM, "tbm"),
          entry(CpuidFeature.CLZERO, "clzero"),
          entry(CpuidFeature.PKU, "pku ospke"),
          entry(CpuidFeature.XSAVEOPT, "xsaveopt"));

  private static final Set<Integer> NEWER =
      Set.of(
          CpuidFeature.AVX_IFMA,
          CpuidFeature.AVX_VNNI_INT8,
          CpuidFeature.AVX_VNNI_INT16,
          CpuidFeature.AVX_NE_CONVERT,
          CpuidFeature.CMPCCXADD,
          CpuidFeature.SHA512,
          CpuidFeature.SM3,
          CpuidFeature.SM4);

  /** These two-byte opcodes are common in constants, and a real transaction also has XEND. */
  private static final Set<Integer> IGNORED =
      Set.of(Code.XBEGIN_REL16, Code.XBEGIN_REL32, Code.XABORT_IMM8);

  private final BitSet opcodes = new BitSet();

  /**
   * Decodes one chunk of a section.
   *
   * @param isLast false if the section continues, so that the last instruction may be incomplete
   * @return the offset at which the next chunk must start
   */
  int decode(byte[] code, boolean isLast) {
    ByteArrayCodeReader reader = new ByteArrayCodeReader(code);
    Decoder decoder = new Decoder(64, reader);
    Instruction instruction = new Instruction();
    int end = isLast ? code.length : code.length - INSTRUCTION_BYTES_MAX;
    for (int start = 0; start < end; start = reader.getPosition()) {
      decoder.decode(instruction);
      if (instruction.isInvalid() && decoder.getLastError() == DecoderError.NO_MORE_BYTES) {
        break;
      }
      opcodes.set(instruction.getCode());
      if (instruction.isInvalid()) {
        reader.setPosition(start + 1);
      }
    }
    return reader.getPosition();
  }

  /** Returns the sets so far. An unknown instruction may be newer than the decoder, as APX is. */
  long features() {
    long features = opcodes.get(Code.INVALID) ? CpuFeatures.NEWER : 0;
    Instruction instruction = new Instruction();
    for (int opcode : opcodes.stream().filter(code -> !IGNORED.contains(code)).toArray()) {
      instruction.setCode(opcode);
      for (int set : instruction.getCpuidFeatures()) {
        features |= NAMES.containsKey(set) ? CpuFeatures.of(NAMES.get(set)) : 0;
        features |= NEWER.contains(set) ? CpuFeatures.NEWER : 0;
      }
    }
    return (features & CpuFeatures.AVX512) == 0 ? features : features | CpuFeatures.AVX512;
  }
}
