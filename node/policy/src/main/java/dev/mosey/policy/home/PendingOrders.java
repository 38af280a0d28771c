package dev.mosey.policy.home;

import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;

/**
 * The signals and checkpoint requests that a home repeats in its orders. They are not durable.
 *
 * <p>A task's signals are sent one at a time, each until a report acknowledges it. A host
 * acknowledges no signal while the task is paused, so the signal's effect is either in the image,
 * or the signal goes to the attempt that resumes from that image.
 */
public final class PendingOrders {
  /** Bounds the memory for a task whose host is unreachable. */
  static final int SIGNALS_MAX = 1_000;

  /** How long an order is repeated. */
  enum Delivery {
    UNTIL_ACKNOWLEDGED,
    /** For checkpoint requests, multi-node tasks and older hosts. */
    UNTIL_DEADLINE,
    ACKNOWLEDGED
  }

  /**
   * One request for one task.
   *
   * @param order creates the order for an attempt
   * @param untilMillis the deadline, in boot-time milliseconds
   * @param defersStop true for a signal that cancels its task, which has until the deadline to exit
   *     before it receives SIGTERM
   */
  record Request(
      String id,
      IntFunction<Order> order,
      Delivery delivery,
      long untilMillis,
      boolean defersStop) {
    private boolean awaitsAck() {
      return delivery == Delivery.UNTIL_ACKNOWLEDGED;
    }

    private Request with(Delivery newDelivery, long newUntilMillis) {
      return new Request(id, order, newDelivery, newUntilMillis, defersStop);
    }
  }

  private final Map<TaskKey, List<Request>> requestsByTask = new HashMap<>();

  PendingOrders() {}

  void copyFrom(PendingOrders other) {
    other.requestsByTask.forEach(
        (task, requests) -> requestsByTask.put(task, new ArrayList<>(requests)));
  }

  void add(TaskKey task, Request request) {
    requestsByTask.computeIfAbsent(task, _ -> new ArrayList<>()).add(request);
  }

  /** Returns the number of the task's signals that no host has acknowledged. */
  public long unacknowledgedCount(TaskKey task) {
    return requestsOf(task).stream().filter(Request::awaitsAck).count();
  }

  private List<Request> requestsOf(TaskKey task) {
    return requestsByTask.getOrDefault(task.withShare(0), List.of());
  }

  /** Returns the orders to send to the task's current attempt. */
  List<Order> dueOrders(TaskKey task, int incarnation, long nowMillis) {
    List<Order> orders = new ArrayList<>();
    boolean isSignalInFlight = false;
    for (Request request : requestsOf(task)) {
      boolean isDue =
          switch (request.delivery()) {
            case UNTIL_ACKNOWLEDGED -> !isSignalInFlight;
            case UNTIL_DEADLINE -> nowMillis < request.untilMillis();
            case ACKNOWLEDGED -> false;
          };
      if (isDue) {
        orders.add(request.order().apply(incarnation));
      }
      isSignalInFlight |= request.awaitsAck();
    }
    return orders;
  }

  boolean defersStop(TaskKey task, long nowMillis) {
    return requestsOf(task).stream()
        .anyMatch(request -> request.defersStop() && nowMillis < request.untilMillis());
  }

  /** Applies a report about the task's current attempt. */
  void onReport(
      TaskKey task, TaskState state, Report.Guest guest, long nowMillis, long resendMillis) {
    List<Request> requests = requestsByTask.get(task);
    if (requests == null) {
      return;
    }
    boolean hasStarted = hasStarted(guest.state());
    boolean continuesProgram = state.image() != null || state.arrivedByMigration();
    requests.replaceAll(request -> {
      if (!request.awaitsAck()) {
        return request;
      }
      if (request.id().equals(guest.lastSignal())) {
        return request.with(Delivery.ACKNOWLEDGED, request.untilMillis());
      }
      // An older host may have delivered the signal, so it must not follow the task.
      return hasStarted && guest.lastSignal() == null
          ? request.with(
              Delivery.UNTIL_DEADLINE,
              continuesProgram ? nowMillis + resendMillis : request.untilMillis())
          : request;
    });
    // A signal is not kept for a first start, when the program would have no handlers yet.
    boolean hasProgram = hasStarted || continuesProgram;
    requests.removeIf(
        request -> request.untilMillis() <= nowMillis && !(request.awaitsAck() && hasProgram));
  }

  private static boolean hasStarted(GuestState state) {
    return state instanceof GuestState.Running running
        ? running.startedAtMillis() != 0
        : !(state instanceof GuestState.Preparing || state instanceof GuestState.Refused);
  }

  /** Keeps only the unacknowledged signals, for the next attempt. */
  void carryOver(TaskKey task) {
    List<Request> requests = requestsByTask.get(task);
    if (requests != null) {
      requests.removeIf(request -> !request.awaitsAck());
    }
  }

  void remove(TaskKey task) {
    requestsByTask.remove(task);
  }
}
