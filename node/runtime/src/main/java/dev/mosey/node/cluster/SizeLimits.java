package dev.mosey.node.cluster;

import org.jspecify.annotations.NullMarked;

/** The size limits that must agree, so that every node can serve any job that a home accepts. */
@NullMarked
public final class SizeLimits {
  /** The limit of a job specification as JSON, after its large parts have become blobs. */
  public static final int SPEC_BYTES_MAX = 256 * 1024;

  /** The limit of a job's view, which adds attempts, reasons and expanded file names. */
  public static final int VIEW_BYTES_MAX = 6 * SPEC_BYTES_MAX;

  /**
   * The limit of a request or response between nodes. It holds a view with its warnings, and must
   * fit into {@link EnvelopeAssembler#ENVELOPE_BYTES_MAX}.
   */
  public static final int CALL_BYTES_MAX = VIEW_BYTES_MAX + 2 * SPEC_BYTES_MAX;

  /** The size at which a home's part of a job listing ends, and continues on the next page. */
  public static final int LISTING_BYTES = 16 * SPEC_BYTES_MAX;

  /** The size of a body that needs no fragments. Lists of small entries use pages of this size. */
  public static final int UNFRAGMENTED_BYTES = 48 * 1024;

  private SizeLimits() {}
}
