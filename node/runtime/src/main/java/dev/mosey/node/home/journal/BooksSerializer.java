package dev.mosey.node.home.journal;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.ObjectWriter;
import com.fasterxml.jackson.databind.exc.InvalidFormatException;
import com.fasterxml.jackson.databind.exc.InvalidTypeIdException;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import com.fasterxml.jackson.dataformat.cbor.CBORGenerator;
import dev.mosey.node.store.journal.StreamedSerializer;
import dev.mosey.protocol.json.Json;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.NotSerializableException;
import java.io.OutputStream;
import java.util.Map;
import org.apache.pekko.serialization.SerializerWithStringManifest;

/**
 * Serializes a home's journal and snapshots as CBOR. Manifests are versioned logical names, so
 * classes can be renamed and moved. Fields may only be added. An unknown type name comes from a
 * newer version; recovery then fails instead of loading partial job records.
 *
 * <p>Repeated strings are written once, using CBOR string references, because field names would
 * otherwise make up most of a record.
 */
public final class BooksSerializer extends SerializerWithStringManifest
    implements StreamedSerializer {
  /** The Pekko serializer ID. Must be unique within a node and must never change. */
  public static final int IDENTIFIER = 17_355_001;

  private static final Map<String, Class<?>> TYPES_BY_MANIFEST =
      Map.of("books-record/1", BooksRecord.class, "books-snapshot/1", HomeSnapshot.class);
  private static final ObjectMapper MAPPER =
      Json.mapper(CBORFactory.builder().enable(CBORGenerator.Feature.STRINGREF).build());
  private static final ObjectWriter WRITER = MAPPER.writer();
  private static final ObjectReader READER = MAPPER.reader();

  @Override
  public int identifier() {
    return IDENTIFIER;
  }

  @Override
  public String manifest(Object value) {
    for (Map.Entry<String, Class<?>> type : TYPES_BY_MANIFEST.entrySet()) {
      if (type.getValue().isInstance(value)) {
        return type.getKey();
      }
    }
    throw new IllegalArgumentException("not a journal record or snapshot: " + value.getClass());
  }

  @Override
  public byte[] toBinary(Object value) {
    try {
      return WRITER.writeValueAsBytes(value);
    } catch (IOException e) {
      throw new IllegalArgumentException("cannot serialize for the journal: " + value, e);
    }
  }

  @Override
  public void write(Object value, OutputStream out) throws IOException {
    WRITER.without(JsonGenerator.Feature.AUTO_CLOSE_TARGET).writeValue(out, value);
  }

  @Override
  public Object fromBinary(byte[] bytes, String manifest) throws NotSerializableException {
    return read(new ByteArrayInputStream(bytes), manifest);
  }

  @Override
  public Object read(InputStream in, String manifest) throws NotSerializableException {
    Class<?> type = TYPES_BY_MANIFEST.get(manifest);
    if (type == null) {
      throw newerVersionError(manifest);
    }
    try {
      return READER.forType(type).readValue(in);
    } catch (InvalidTypeIdException e) {
      throw newerVersionError(e.getTypeId());
    } catch (IOException e) {
      if (e instanceof InvalidFormatException formatError && formatError.getTargetType().isEnum()) {
        throw newerVersionError(formatError.getValue());
      }
      throw (NotSerializableException)
          new NotSerializableException(
                  "cannot read journal entry of type " + manifest + ": " + e.getMessage())
              .initCause(e);
    }
  }

  private static NotSerializableException newerVersionError(Object unknownName) {
    return new NotSerializableException(
        "cannot read '" + unknownName + "' in the journal: written by a newer version of Mosey");
  }
}
