package dev.mosey.program.worker;

import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.io.IOContext;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import com.fasterxml.jackson.dataformat.cbor.CBORParser;
import java.io.IOException;
import java.io.InputStream;

/**
 * The CBOR factory for program states, whose size is limited only by memory. It reads byte arrays
 * directly into their final buffer. By default Jackson reads them in chunks to guard against false
 * lengths, which doubles the memory and dominates the restore time; images need no such guard,
 * because they are verified first.
 */
final class StateFactory extends CBORFactory {
  private static final long serialVersionUID = 1L;
  private static final int CHUNK_BYTES = 64 * 1024;

  StateFactory() {
    super(
        CBORFactory.builder()
            .streamReadConstraints(
                StreamReadConstraints.builder()
                    .maxStringLength(Integer.MAX_VALUE)
                    .maxNumberLength(1_000_000)
                    .build()));
  }

  @Override
  protected CBORParser _createParser(InputStream in, IOContext context) throws IOException {
    return new InPlaceParser(this, in, context);
  }

  private static final class InPlaceParser extends CBORParser {
    InPlaceParser(StateFactory factory, InputStream in, IOContext context) {
      super(
          context,
          factory._parserFeatures,
          factory._formatParserFeatures,
          factory._objectCodec,
          factory._byteSymbolCanonicalizer.makeChildOrPlaceholder(factory._factoryFeatures),
          in,
          context.allocReadIOBuffer(),
          0,
          0,
          true);
    }

    @Override
    protected byte[] _finishLongContiguousBytes(int length) throws IOException {
      byte[] bytes = new byte[length];
      int offset = Math.min(length, _inputEnd - _inputPtr);
      System.arraycopy(_inputBuffer, _inputPtr, bytes, 0, offset);
      _inputPtr += offset;
      while (offset < length) {
        // Read in chunks, because the JDK allocates a temporary buffer as large as the request.
        int count = _inputStream.read(bytes, offset, Math.min(length - offset, CHUNK_BYTES));
        if (count < 0) {
          _reportIncompleteBinaryRead(length, offset);
        }
        _currInputProcessed += count;
        offset += count;
      }
      return bytes;
    }
  }
}
