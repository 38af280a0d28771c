package dev.mosey.node.home;

import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Witnesses;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Orders.Order;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * Splits orders into pages that fit the message size limit. Each page has its own sequence number
 * and the job specs for its start orders, so losing a page affects no other page. Sizes are
 * upper-bound estimates, which is much cheaper than serializing twice.
 */
final class OrderPages {
  private static final int ORDER_BYTES = 160;
  private static final int IMAGE_BYTES = 320;
  private static final int SPEC_BYTES = 900;
  private static final int VALUE_OVERHEAD_BYTES = 8;

  /** UTF-8 needs at most three bytes for one char of a Java string. */
  private static final int CHAR_BYTES_MAX = 3;

  private OrderPages() {}

  /**
   * Splits the orders into pages, numbered in order by {@code sequenceNumbers}.
   *
   * @param bytesMax the maximum estimated size of a page; actual sizes are smaller
   */
  static List<Orders> split(Orders orders, int bytesMax, LongSupplier sequenceNumbers) {
    List<Orders> pages = new ArrayList<>();
    List<Order> page = new ArrayList<>();
    Map<Long, JobSpec> specs = new HashMap<>();
    int bytes = 0;
    for (Order order : orders.orders()) {
      long job = order.id().job();
      JobSpec spec = order instanceof Order.Start ? orders.specs().get(job) : null;
      int orderBytes =
          estimateBytes(order) + (spec == null || specs.containsKey(job) ? 0 : estimateBytes(spec));
      if (bytes + orderBytes > bytesMax && !page.isEmpty()) {
        pages.add(newPage(orders, sequenceNumbers, page, specs));
        page.clear();
        specs.clear();
        bytes = 0;
        orderBytes = estimateBytes(order) + (spec == null ? 0 : estimateBytes(spec));
      }
      page.add(order);
      if (spec != null) {
        specs.put(job, spec);
      }
      bytes += orderBytes;
    }
    if (!page.isEmpty() || pages.isEmpty()) {
      pages.add(newPage(orders, sequenceNumbers, page, specs));
    }
    return pages;
  }

  private static Orders newPage(
      Orders original, LongSupplier sequenceNumbers, List<Order> orders, Map<Long, JobSpec> specs) {
    return new Orders(
        original.books(),
        sequenceNumbers.getAsLong(),
        original.to(),
        original.answers(),
        orders,
        specs);
  }

  private static int estimateBytes(Order order) {
    return switch (order) {
      case Order.Start start ->
          ORDER_BYTES + (start.image() == null ? 0 : IMAGE_BYTES) + textBytes(start.entry());
      case Order.Stop stop -> ORDER_BYTES + textBytes(stop.why());
      case Order.MoveAborted aborted -> ORDER_BYTES + textBytes(aborted.why());
      case Order.PleaseMove move -> ORDER_BYTES + textBytes(move.reason());
      case Order.Signal signal -> ORDER_BYTES + textBytes(signal.request());
      case Order.SignalSteps signal -> ORDER_BYTES + textBytes(signal.request());
      case Order.Renew renew -> ORDER_BYTES + witnessBytes(renew.witnesses());
      case Order.Moved moved -> ORDER_BYTES;
      case Order.Drop drop -> ORDER_BYTES;
      case Order.Freeze freeze -> ORDER_BYTES;
      case Order.TimeLimit limit -> ORDER_BYTES;
      case Order.Save save -> ORDER_BYTES + textBytes(save.request());
    };
  }

  private static int estimateBytes(JobSpec spec) {
    int bytes =
        SPEC_BYTES
            + textBytes(spec.name())
            + textBytes(spec.user())
            + textBytes(spec.cwd())
            + textBytes(spec.stdoutFile())
            + textBytes(spec.stderrFile())
            + textBytes(spec.className())
            + textBytes(spec.notice())
            + blobBytes(spec.entries());
    for (Blob blob : spec.blobs()) {
      bytes += blobBytes(blob);
    }
    for (String argument : spec.command()) {
      bytes += textBytes(argument);
    }
    for (String pattern : spec.staging() == null ? List.<String>of() : spec.staging().out()) {
      bytes += textBytes(pattern);
    }
    for (String resource : spec.resources().amounts().keySet()) {
      bytes += textBytes(resource) + VALUE_OVERHEAD_BYTES;
    }
    if (spec.placeholders() != null) {
      bytes += Json.bytes(spec.placeholders()).length;
    }
    if (spec.slurm() != null) {
      bytes += Json.bytes(spec.slurm()).length;
    }
    if (spec.origin() != null) {
      bytes += Json.bytes(spec.origin()).length;
    }
    for (Map.Entry<String, String> option : spec.options().values().entrySet()) {
      bytes += textBytes(option.getKey()) + textBytes(option.getValue());
    }
    int referenceCount = spec.on().size() + spec.not().size() + spec.after().size();
    return bytes + referenceCount * ORDER_BYTES;
  }

  private static int witnessBytes(Witnesses witnesses) {
    return witnesses == null
        ? 0
        : 3 * VALUE_OVERHEAD_BYTES + textBytes(witnesses.nodes().toString());
  }

  private static int blobBytes(Blob blob) {
    return blob == null ? 0 : ORDER_BYTES;
  }

  private static int textBytes(String text) {
    return text == null ? 0 : VALUE_OVERHEAD_BYTES + text.length() * CHAR_BYTES_MAX;
  }
}
