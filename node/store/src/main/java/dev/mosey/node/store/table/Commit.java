package dev.mosey.node.store.table;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A set of changes that is written atomically. One thread builds the commit and must not modify it
 * after passing it to {@link BooksStore#commit}.
 */
public final class Commit {
  private static final int OPERATION_BYTES = 32;

  /** The key spaces of the store, which are column families in RocksDB. */
  public enum Family {
    /** Metadata such as markers and positions. */
    META(0, "default"),
    /** Journal records. */
    EVENTS(1, "events"),
    /** Snapshots of the job records. */
    SNAPSHOTS(2, "snapshots"),
    /** Finished tasks. */
    HISTORY(3, "history"),
    /** Data that a host buffers until the home receives it. */
    SPOOL(4, "spool"),
    /** The output segment files of a shared store. */
    FILES(5, /* columnFamily= */ null),
    /** Blobs in a shared store. */
    BLOBS(6, /* columnFamily= */ null);

    private final int code;
    private final String columnFamily;

    /** Returns the families of the embedded store. */
    public static List<Family> embedded() {
      return Arrays.stream(values()).filter(family -> family.columnFamily != null).toList();
    }

    Family(int code, String columnFamily) {
      this.code = code;
      this.columnFamily = columnFamily;
    }

    /** Returns the family's ID in the database, which must never change. */
    public int code() {
      return code;
    }

    /** Returns the RocksDB column family, or null if the family exists only in shared stores. */
    public String columnFamily() {
      return columnFamily;
    }
  }

  /**
   * A single change. A null {@code value} deletes the key, or the range up to {@code end} if that
   * is not null.
   */
  public record Operation(Family family, byte[] key, byte[] value, byte[] end) {}

  private final List<Operation> operations = new ArrayList<>(2);
  private long bytes;
  private boolean isDeferrable;

  /** Sets a value, which is stored with a checksum of the key and value. */
  public Commit put(Family family, byte[] key, byte[] value) {
    bytes += key.length + value.length + OPERATION_BYTES;
    operations.add(new Operation(family, key, Checksum.prepend(key, value), /* end= */ null));
    return this;
  }

  /** Deletes the key if it exists. */
  public Commit delete(Family family, byte[] key) {
    bytes += key.length + OPERATION_BYTES;
    operations.add(new Operation(family, key, /* value= */ null, /* end= */ null));
    return this;
  }

  /** Deletes all keys from {@code from} (inclusive) to {@code to} (exclusive). */
  public Commit deleteRange(Family family, byte[] from, byte[] to) {
    bytes += from.length + to.length + OPERATION_BYTES;
    operations.add(new Operation(family, from, /* value= */ null, to));
    return this;
  }

  /** Adds all changes of another commit. */
  public Commit addAll(Commit other) {
    operations.addAll(other.operations);
    bytes += other.bytes;
    return this;
  }

  /**
   * Allows the writer to delay this commit briefly, so that it can share a sync with a later one.
   */
  public Commit deferrable() {
    isDeferrable = true;
    return this;
  }

  boolean isDeferrable() {
    return isDeferrable;
  }

  public boolean isEmpty() {
    return operations.isEmpty();
  }

  /** Returns the approximate number of bytes that the commit writes. */
  public long bytes() {
    return bytes;
  }

  public List<Operation> operations() {
    return operations;
  }
}
