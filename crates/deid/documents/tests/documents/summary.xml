<?xml version="1.0"?>
<?xml-stylesheet href="https://lakeside.example/cda.xsl"?>
<!-- Invented. Exported for Ilse Brandvold. -->
<ClinicalDocument xmlns="urn:hl7-org:v3" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance">
  <typeId root="2.16.840.1.113883.1.3" extension="POCD_HD000040"/>
  <id root="6f1bd58b-c58f-40b7-b314-caf1294ed98b"/>
  <code code="18842-5" codeSystem="2.16.840.1.113883.6.1" displayName="Discharge summary"/>
  <effectiveTime value="20240305101500-0500"/>
  <confidentialityCode code="N"/>
  <recordTarget><patientRole>
    <id root="2.16.840.1.113883.4.1" extension="512-44-9071"/>
    <id root="2.16.840.1.113883.19.77" extension="K4471902"/>
    <addr><streetAddressLine>18 Alder Row</streetAddressLine><state>OR</state></addr>
    <telecom value="tel:+1-503-555-0142"/>
    <patient>
      <name><given>Ilse</given><family>Brandvold</family></name>
      <administrativeGenderCode code="F"/>
      <birthTime value="19610412"/>
    </patient>
  </patientRole></recordTarget>
  <author><time value="20240305"/><assignedAuthor><id nullFlavor="NI"/></assignedAuthor></author>
  <custodian><assignedCustodian><representedCustodianOrganization>
    <id root="2.16.840.1.113883.19.77"/><name>Lakeside Clinic</name>
  </representedCustodianOrganization></assignedCustodian></custodian>
  <component><structuredBody><component><section>
    <text>
      <paragraph><content>Brand</content>vold has <content ID="K4471902-1">asthma</content>.</paragraph>
      <table>
        <thead><tr><th>Name</th><th>Encounter</th><th>Prescriber</th></tr></thead>
        <tbody><tr><td>albuterol</td><td>seen for cough</td><td>winter</td></tr></tbody>
      </table>
    </text>
    <entry><observation classCode="OBS" moodCode="EVN">
      <code code="64572001" displayName="Problem of Ilse Brandvold"/>
      <text><reference value="#K4471902-1"/></text>
      <value xsi:type="CD" code="J45.9" codeSystem="2.16.840.1.113883.6.3" displayName="Asthma"/>
    </observation></entry>
  </section></component></structuredBody></component>
</ClinicalDocument>
