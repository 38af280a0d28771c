<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.mosey</groupId>
    <artifactId>mosey</artifactId>
    <version>0.5.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>mosey-system-test</artifactId>
  <name>Mosey system tests</name>
  <description>The demo, benchmarks, fault injection and end-to-end tests, which are not distributed.</description>

  <dependencies>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-deploy</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-testkit</artifactId></dependency>
    <dependency><groupId>com.networknt</groupId><artifactId>json-schema-validator</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.seleniumhq.selenium</groupId><artifactId>selenium-chrome-driver</artifactId><scope>test</scope></dependency>
    <dependency><groupId>com.tngtech.archunit</groupId><artifactId>archunit</artifactId><scope>test</scope></dependency>
    <!-- Needed by the earlier release that UpgradeIT builds. -->
    <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.yaml</groupId><artifactId>snakeyaml</artifactId><version>2.7</version><scope>test</scope></dependency>
  </dependencies>

  <build>
    <finalName>mosey-system-test</finalName>
    <plugins>
      <plugin>
        <!-- This module is built last, so the list covers all modules. -->
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>exec-maven-plugin</artifactId>
        <executions>
          <execution>
            <id>skipped-tests</id>
            <phase>post-integration-test</phase>
            <goals><goal>exec</goal></goals>
            <configuration>
              <executable>${java.home}/bin/java</executable>
              <skip>${skipTests}</skip>
              <workingDirectory>${mosey.root}</workingDirectory>
              <commandlineArgs>-XX:TieredStopAtLevel=1 .ci/SkippedTests.java ${maven.build.timestamp}</commandlineArgs>
            </configuration>
          </execution>
          <execution>
            <!-- Repeats the advice of the distribution's build, which is far above by now. -->
            <id>migration-hint</id>
            <phase>post-integration-test</phase>
            <goals><goal>exec</goal></goals>
            <configuration>
              <executable>sh</executable>
              <workingDirectory>${mosey.root}</workingDirectory>
              <commandlineArgs>deploy/target/mosey/libexec/migration-hint</commandlineArgs>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
