package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.id.BooksId;
import java.util.List;
import java.util.Map;

/**
 * A node as it appears in the HTTP API.
 *
 * @param name the node's permanent name
 * @param state {@code up}, {@code joining}, {@code leaving} or {@code away} (unreachable, or a
 *     former member)
 * @param mode {@code open}, {@code blocked}, {@code draining}, {@code isolated}, {@code unhealthy},
 *     {@code full} (out of disk space), or one of {@code in-use}, {@code off-hours} and {@code
 *     busy}, which {@code closed} explains
 * @param stay true if the balancer must not migrate tasks away from this node
 * @param ownStay the same restriction, but only for tasks whose home is this node
 * @param load the advertised load; 1.0 means one runnable task per core
 * @param speed the speed of a core relative to the reference core
 * @param cores the number of usable cores
 * @param slots the maximum number of concurrent tasks
 * @param running the number of running tasks
 * @param memoryTotalMb the total memory in MiB
 * @param memoryFreeMb the free memory in MiB
 * @param swapTotalMb the machine's swap space in MiB; 0 if none or unknown
 * @param swapFreeMb the free swap space in MiB
 * @param pressure the PSI "some avg10" percentages for {@code cpu}, {@code memory} and {@code io},
 *     where readable
 * @param waiting the number of tasks in this node's queue
 * @param ageSeconds the age of this information
 * @param http the URL of the HTTP API
 * @param address the cluster address
 * @param supervision {@code native}, or {@code weak} without the native keeper. Only for the
 *     responding node
 * @param unread the machine statistics that could not be read
 * @param books the id of the node's job records
 * @param version the Mosey version
 * @param movesPay a one-line summary of whether migrations from this node save time. Only for the
 *     responding node
 * @param ages the age in seconds of the node's information about its peers: {@code average}, {@code
 *     maximal}, and the average {@code expected} from the gossip model. Only for the responding
 *     node
 * @param leftOut why the responding node excludes this host after repeated task failures
 * @param away when the node became unreachable, in ISO-8601
 * @param labels the labels that jobs can require with {@code --where}
 * @param resources the total amount of each resource that jobs can request with {@code --need},
 *     other than cores and memory
 * @param closed why the machine owner's policy currently rejects guests
 * @param caution the factor by which a migration from this node must exceed the usual gain; above 1
 *     after migrations that did not pay off. Only for the responding node
 * @param allocated the cores, memory and named resources that tasks hold
 * @param copying the progress in percent of the snapshots that the node is copying, by home
 * @param gpus the measured GPUs
 * @param gpuFaults one line for each GPU that the node withholds because of an error
 * @param reason why the node takes no new tasks, from an administrator or the health command
 * @param shutDown true if the node is away because it was stopped in an orderly way
 * @param asleep true if the node is away because its machine sleeps, and it can be woken
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record NodeView(
    String name,
    String state,
    String mode,
    Boolean stay,
    Boolean ownStay,
    Double load,
    Double speed,
    Integer cores,
    Integer slots,
    Integer running,
    Long memoryTotalMb,
    Long memoryFreeMb,
    Long swapTotalMb,
    Long swapFreeMb,
    Map<String, Double> pressure,
    Long waiting,
    Double ageSeconds,
    String http,
    String address,
    String supervision,
    List<String> unread,
    Books books,
    String version,
    String away,
    String movesPay,
    Map<String, Double> ages,
    String leftOut,
    List<String> labels,
    Map<String, Double> resources,
    String closed,
    Double caution,
    Map<String, Double> allocated,
    Map<String, Integer> copying,
    List<GpuView> gpus,
    List<String> gpuFaults,
    String reason,
    Boolean shutDown,
    Boolean asleep) {

  /** Creates the view as version 0.4 sends it. */
  public NodeView(
      String name,
      String state,
      String mode,
      Boolean stay,
      Boolean ownStay,
      Double load,
      Double speed,
      Integer cores,
      Integer slots,
      Integer running,
      Long memoryTotalMb,
      Long memoryFreeMb,
      Long swapTotalMb,
      Long swapFreeMb,
      Map<String, Double> pressure,
      Long waiting,
      Double ageSeconds,
      String http,
      String address,
      String supervision,
      List<String> unread,
      Books books,
      String version,
      String away,
      String movesPay,
      Map<String, Double> ages,
      String leftOut,
      List<String> labels,
      Map<String, Double> resources,
      String closed,
      Double caution,
      Map<String, Double> allocated,
      Map<String, Integer> copying,
      List<GpuView> gpus,
      List<String> gpuFaults,
      String reason,
      Boolean shutDown) {
    this(
        name,
        state,
        mode,
        stay,
        ownStay,
        load,
        speed,
        cores,
        slots,
        running,
        memoryTotalMb,
        memoryFreeMb,
        swapTotalMb,
        swapFreeMb,
        pressure,
        waiting,
        ageSeconds,
        http,
        address,
        supervision,
        unread,
        books,
        version,
        away,
        movesPay,
        ages,
        leftOut,
        labels,
        resources,
        closed,
        caution,
        allocated,
        copying,
        gpus,
        gpuFaults,
        reason,
        shutDown,
        /* asleep= */ null);
  }

  /** Creates the view as an older node sends it, without faults and reasons. */
  public NodeView(
      String name,
      String state,
      String mode,
      Boolean stay,
      Boolean ownStay,
      Double load,
      Double speed,
      Integer cores,
      Integer slots,
      Integer running,
      Long memoryTotalMb,
      Long memoryFreeMb,
      Long swapTotalMb,
      Long swapFreeMb,
      Map<String, Double> pressure,
      Long waiting,
      Double ageSeconds,
      String http,
      String address,
      String supervision,
      List<String> unread,
      Books books,
      String version,
      String away,
      String movesPay,
      Map<String, Double> ages,
      String leftOut,
      List<String> labels,
      Map<String, Double> resources,
      String closed,
      Double caution,
      Map<String, Double> allocated,
      Map<String, Integer> copying,
      List<GpuView> gpus) {
    this(
        name,
        state,
        mode,
        stay,
        ownStay,
        load,
        speed,
        cores,
        slots,
        running,
        memoryTotalMb,
        memoryFreeMb,
        swapTotalMb,
        swapFreeMb,
        pressure,
        waiting,
        ageSeconds,
        http,
        address,
        supervision,
        unread,
        books,
        version,
        away,
        movesPay,
        ages,
        leftOut,
        labels,
        resources,
        closed,
        caution,
        allocated,
        copying,
        gpus,
        /* gpuFaults= */ null,
        /* reason= */ null,
        /* shutDown= */ null);
  }

  /** Creates the view as an older node sends it, without {@code copying} and {@code gpus}. */
  public NodeView(
      String name,
      String state,
      String mode,
      Boolean stay,
      Boolean ownStay,
      Double load,
      Double speed,
      Integer cores,
      Integer slots,
      Integer running,
      Long memoryTotalMb,
      Long memoryFreeMb,
      Long swapTotalMb,
      Long swapFreeMb,
      Map<String, Double> pressure,
      Long waiting,
      Double ageSeconds,
      String http,
      String address,
      String supervision,
      List<String> unread,
      Books books,
      String version,
      String away,
      String movesPay,
      Map<String, Double> ages,
      String leftOut,
      List<String> labels,
      Map<String, Double> resources,
      String closed,
      Double caution,
      Map<String, Double> allocated) {
    this(
        name,
        state,
        mode,
        stay,
        ownStay,
        load,
        speed,
        cores,
        slots,
        running,
        memoryTotalMb,
        memoryFreeMb,
        swapTotalMb,
        swapFreeMb,
        pressure,
        waiting,
        ageSeconds,
        http,
        address,
        supervision,
        unread,
        books,
        version,
        away,
        movesPay,
        ages,
        leftOut,
        labels,
        resources,
        closed,
        caution,
        allocated,
        /* copying= */ null,
        /* gpus= */ null);
  }

  /** Creates the view as an older node sends it, without {@code allocated}. */
  public NodeView(
      String name,
      String state,
      String mode,
      Boolean stay,
      Boolean ownStay,
      Double load,
      Double speed,
      Integer cores,
      Integer slots,
      Integer running,
      Long memoryTotalMb,
      Long memoryFreeMb,
      Long swapTotalMb,
      Long swapFreeMb,
      Map<String, Double> pressure,
      Long waiting,
      Double ageSeconds,
      String http,
      String address,
      String supervision,
      List<String> unread,
      Books books,
      String version,
      String away,
      String movesPay,
      Map<String, Double> ages,
      String leftOut,
      List<String> labels,
      Map<String, Double> resources,
      String closed,
      Double caution) {
    this(
        name,
        state,
        mode,
        stay,
        ownStay,
        load,
        speed,
        cores,
        slots,
        running,
        memoryTotalMb,
        memoryFreeMb,
        swapTotalMb,
        swapFreeMb,
        pressure,
        waiting,
        ageSeconds,
        http,
        address,
        supervision,
        unread,
        books,
        version,
        away,
        movesPay,
        ages,
        leftOut,
        labels,
        resources,
        closed,
        caution,
        /* allocated= */ null);
  }

  /** Creates the view as an older node sends it, without {@code caution}. */
  public NodeView(
      String name,
      String state,
      String mode,
      Boolean stay,
      Boolean ownStay,
      Double load,
      Double speed,
      Integer cores,
      Integer slots,
      Integer running,
      Long memoryTotalMb,
      Long memoryFreeMb,
      Long swapTotalMb,
      Long swapFreeMb,
      Map<String, Double> pressure,
      Long waiting,
      Double ageSeconds,
      String http,
      String address,
      String supervision,
      List<String> unread,
      Books books,
      String version,
      String away,
      String movesPay,
      Map<String, Double> ages,
      String leftOut,
      List<String> labels,
      Map<String, Double> resources,
      String closed) {
    this(
        name,
        state,
        mode,
        stay,
        ownStay,
        load,
        speed,
        cores,
        slots,
        running,
        memoryTotalMb,
        memoryFreeMb,
        swapTotalMb,
        swapFreeMb,
        pressure,
        waiting,
        ageSeconds,
        http,
        address,
        supervision,
        unread,
        books,
        version,
        away,
        movesPay,
        ages,
        leftOut,
        labels,
        resources,
        closed,
        /* caution= */ null);
  }

  /**
   * The id of a node's job records. The numbers are strings, because many JSON parsers lose
   * precision on large numbers and clients only compare them.
   *
   * @param home the node that owns the records
   * @param storeId a random id generated with the data directory
   * @param epoch see {@link BooksId}
   * @param opening see {@link BooksId}
   */
  public record Books(String home, String storeId, String epoch, String opening) {
    /** Converts an id to its API form. Returns null for null. */
    public static Books of(BooksId books) {
      return books == null
          ? null
          : new Books(
              books.home().value(),
              books.storeId(),
              Long.toString(books.epoch()),
              Long.toString(books.opening()));
    }
  }
}
