package dev.mosey.node.cluster;

import java.io.ByteArrayOutputStream;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.SecureRandom;
import java.security.Signature;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;

/**
 * Builds a self-signed X.509 certificate (RFC 5280). It encodes the DER directly, because the JDK
 * has no public API for this and running keytool would slow down a node's first start.
 */
final class SelfSignedCertificate {
  private static final int INTEGER = 0x02;
  private static final int BIT_STRING = 0x03;
  private static final int OBJECT_ID = 0x06;
  private static final int UTF8_STRING = 0x0c;
  private static final int UTC_TIME = 0x17;
  private static final int GENERALIZED_TIME = 0x18;
  private static final int SEQUENCE = 0x30;
  private static final int SET = 0x31;
  private static final int VERSION = 0xa0;

  private static final byte[] COMMON_NAME = {0x55, 0x04, 0x03};
  private static final byte[] ECDSA_WITH_SHA256 = {
    0x2a, (byte) 0x86, 0x48, (byte) 0xce, 0x3d, 0x04, 0x03, 0x02
  };

  private static final int SERIAL_BITS = 63;

  /** From this year on, times are encoded with a four-digit year. */
  private static final int GENERALIZED_TIME_FIRST_YEAR = 2050;

  private SelfSignedCertificate() {}

  /**
   * Returns the DER encoding of a new certificate.
   *
   * @param keyPair an elliptic-curve key pair
   * @param name the common name of the subject and issuer
   * @param notBefore the first second of validity
   * @param notAfter the last second of validity
   */
  static byte[] create(KeyPair keyPair, String name, Instant notBefore, Instant notAfter)
      throws GeneralSecurityException {
    byte[] algorithm = der(SEQUENCE, der(OBJECT_ID, ECDSA_WITH_SHA256));
    byte[] subject =
        der(
            SEQUENCE,
            der(
                SET,
                der(
                    SEQUENCE,
                    der(OBJECT_ID, COMMON_NAME),
                    der(UTF8_STRING, name.getBytes(StandardCharsets.UTF_8)))));
    BigInteger serial = new BigInteger(SERIAL_BITS, new SecureRandom()).add(BigInteger.ONE);
    byte[] content =
        der(
            SEQUENCE,
            der(VERSION, der(INTEGER, new byte[] {2})),
            der(INTEGER, serial.toByteArray()),
            algorithm,
            subject,
            der(SEQUENCE, encodeTime(notBefore), encodeTime(notAfter)),
            subject,
            keyPair.getPublic().getEncoded());
    Signature signature = Signature.getInstance("SHA256withECDSA");
    signature.initSign(keyPair.getPrivate());
    signature.update(content);
    byte[] unusedBitCount = {0};
    return der(SEQUENCE, content, algorithm, der(BIT_STRING, unusedBitCount, signature.sign()));
  }

  private static byte[] encodeTime(Instant time) {
    boolean isGeneralized = time.atOffset(ZoneOffset.UTC).getYear() >= GENERALIZED_TIME_FIRST_YEAR;
    String text =
        DateTimeFormatter.ofPattern(isGeneralized ? "yyyyMMddHHmmss'Z'" : "yyMMddHHmmss'Z'")
            .withZone(ZoneOffset.UTC)
            .format(time);
    return der(
        isGeneralized ? GENERALIZED_TIME : UTC_TIME, text.getBytes(StandardCharsets.US_ASCII));
  }

  /** Encodes a DER value: the tag, the length and the concatenated parts. */
  private static byte[] der(int tag, byte[]... parts) {
    ByteArrayOutputStream content = new ByteArrayOutputStream();
    for (byte[] part : parts) {
      content.writeBytes(part);
    }
    int length = content.size();
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(tag);
    if (length >= 0x100) {
      out.write(0x82);
      out.write(length >> 8);
    } else if (length >= 0x80) {
      out.write(0x81);
    }
    out.write(length);
    out.writeBytes(content.toByteArray());
    return out.toByteArray();
  }
}
